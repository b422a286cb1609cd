using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftSim.Runtime;

namespace RaftSim.Race;

/// <summary>A certificate that all members and clients of the benchmark share, and the clients' ACL token.</summary>
internal static class RaceCertificate
{
    /// <summary>The secret of a management token.</summary>
    public const string Token = "race-race-race-race";

    private const string CertificateFile = "race.pem";
    private const string KeyFile = "race-key.pem";

    /// <summary>Creates the self-signed certificate, which also serves as the CA.</summary>
    public static void Create(string directory)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=race", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName("server.global.nomad");
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using X509Certificate2 certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddYears(1));
        File.WriteAllText(Path.Combine(directory, CertificateFile), certificate.ExportCertificatePem());
        File.WriteAllText(Path.Combine(directory, KeyFile), key.ExportPkcs8PrivateKeyPem());
    }

    /// <summary>Opens the certificate for a member.</summary>
    public static TlsCertificates Open(string directory) => TlsCertificates.Open(new()
    {
        CaFile = Path.Combine(directory, CertificateFile),
        CertFile = Path.Combine(directory, CertificateFile),
        KeyFile = Path.Combine(directory, KeyFile),
    });

    /// <summary>Returns the chain policy with which a client validates the certificate.</summary>
    public static X509ChainPolicy Trust(string directory)
    {
        X509ChainPolicy policy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.ImportFromPemFile(Path.Combine(directory, CertificateFile));
        return policy;
    }
}
