using RaftSim.Runtime;

namespace RaftSim.Cli.Certificates;

/// <summary>Generates the certificates of <c>raftsim cluster --tls</c>, which all its servers share.</summary>
internal static class ClusterCertificates
{
    private const int Days = 3_650;

    /// <summary>Returns TLS options for the certificate files in a directory, generating any that are missing.</summary>
    public static TlsOptions GetOrCreate(string directory, string region, DateTimeOffset now)
    {
        PrivateFiles.CreateDirectory(directory);
        CertificateFiles ca = new(directory, CertificateFiles.CaName);
        if (!File.Exists(ca.Certificate))
        {
            ca.Write(CertificateAuthority.Create("raftsim cluster", Days, now));
        }

        CertificateFiles server = new(directory, CertificateFiles.NameOf("server", region));
        if (!File.Exists(server.Certificate))
        {
            using CertificateAuthority signer = ca.OpenCa();
            server.Write(signer.Issue("server", region, [], [], Days, now));
        }

        return new() { CaFile = ca.Certificate, CertFile = server.Certificate, KeyFile = server.Key };
    }
}
