using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Tls;

/// <summary>An authority that signs certificates for tests, and writes them to a temporary directory.</summary>
internal sealed class TestAuthority : IDisposable
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    private static readonly DateTimeOffset _now = TimeProvider.System.GetUtcNow();

    private readonly TempDirectory _directory = new();
    private readonly X509Certificate2 _certificate;
    private int _issued;

    /// <summary>Creates an authority.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="issuer">The authority that has signed this one; <see langword="null"/> if it signs itself.</param>
    /// <param name="use">The only extended key usage that it allows; <see langword="null"/> for all.</param>
    /// <param name="isExpired">Whether it has expired, which needs an issuer.</param>
    public TestAuthority(string name = "test authority", TestAuthority? issuer = null, string? use = null, bool isExpired = false)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        if (use is not null)
        {
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(use)], critical: false));
        }

        if (issuer is null)
        {
            _certificate = request.CreateSelfSigned(_now.AddYears(-1), _now.AddYears(10));
        }
        else
        {
            using X509Certificate2 signed = request.Create(
                issuer._certificate, _now.AddYears(-1), isExpired ? _now.AddHours(-1) : _now.AddYears(9),
                RandomNumberGenerator.GetBytes(8));
            _certificate = signed.CopyWithPrivateKey(key);
        }

        File.WriteAllText(CaFile, _certificate.ExportCertificatePem() + "\n");
    }

    /// <summary>The file with the certificate of the authority.</summary>
    public string CaFile => PathOf("ca.pem");

    /// <summary>Loads an issued certificate with its key. The TLS of Windows uses only keys that were imported.</summary>
    public static X509Certificate2 Load(TlsOptions files)
    {
        using X509Certificate2 joined = X509Certificate2.CreateFromPemFile(files.CertFile, files.KeyFile);
        return X509CertificateLoader.LoadPkcs12(joined.Export(X509ContentType.Pkcs12), null);
    }

    public void Dispose()
    {
        _certificate.Dispose();
        _directory.Dispose();
    }

    /// <summary>Returns the path of a file in the directory of the authority.</summary>
    public string PathOf(string file) => Path.Combine(_directory.Path, file);

    /// <summary>Writes a certificate with its key to new files, and returns settings that name them.</summary>
    public TlsOptions Issue(
        string name = "server.global.nomad", TimeSpan? from = null, TimeSpan? to = null, bool isForClients = true,
        bool isForLoopback = true)
    {
        int number = Interlocked.Increment(ref _issued);
        TlsOptions options = new()
        {
            CaFile = CaFile,
            CertFile = PathOf($"{number}.pem"),
            KeyFile = PathOf($"{number}-key.pem"),
        };
        Write(options, name, from, to, isForClients, isForLoopback);
        return options;
    }

    /// <summary>Writes a new certificate to the files that some settings name.</summary>
    public void Write(
        TlsOptions options, string name = "server.global.nomad", TimeSpan? from = null, TimeSpan? to = null,
        bool isForClients = true, bool isForLoopback = true)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName(name);
        if (isForLoopback)
        {
            names.AddDnsName("localhost");
            names.AddIpAddress(IPAddress.Loopback);
        }

        request.CertificateExtensions.Add(names.Build());
        OidCollection uses = [new Oid(ServerAuthentication)];
        if (isForClients)
        {
            uses.Add(new Oid(ClientAuthentication));
        }

        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(uses, critical: false));
        using ECDsa signer = _certificate.GetECDsaPrivateKey()!;
        using X509Certificate2 certificate = request.Create(
            _certificate.SubjectName,
            X509SignatureGenerator.CreateForECDsa(signer),
            _now + (from ?? TimeSpan.FromDays(-1)),
            _now + (to ?? TimeSpan.FromDays(365)),
            RandomNumberGenerator.GetBytes(8));
        File.WriteAllText(options.CertFile, certificate.ExportCertificatePem() + "\n");
        File.WriteAllText(options.KeyFile, key.ExportPkcs8PrivateKeyPem() + "\n");
    }

    /// <summary>Returns the settings of a client that trusts this authority and has no certificate.</summary>
    public SslClientAuthenticationOptions Trusted(string host)
    {
        X509ChainPolicy policy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.Add(_certificate);
        return new() { TargetHost = host, CertificateChainPolicy = policy };
    }

    /// <summary>Returns new certificates of a server, which stay open until the process ends.</summary>
    public TlsCertificates Open(string name = "server.global.nomad") => TlsCertificates.Open(Issue(name));
}
