using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Http;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Http;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Tls;

/// <summary>Tests which chains and files servers and commands accept.</summary>
public sealed class TlsTrustTests : IDisposable
{
    private readonly TestAuthority _root = new("root");
    private readonly TestAuthority _middle;

    public TlsTrustTests() => _middle = new("middle", _root);

    public void Dispose()
    {
        _middle.Dispose();
        _root.Dispose();
    }

    [Theory]
    [InlineData("middle", "own")]
    [InlineData("middle", "own middle root")]
    [InlineData("root", "own root middle")]
    [InlineData("own", "own")]
    [InlineData("namesake middle", "own")]
    public async Task Every_certificate_of_the_CA_file_is_trusted(string trusted, string sent)
    {
        using TestAuthority namesake = new("middle", _root);
        TlsOptions options = _middle.Issue();
        string own = await File.ReadAllTextAsync(options.CertFile);
        options.CaFile = _root.PathOf("trusted.pem");
        await File.WriteAllTextAsync(options.CaFile, Join(trusted));
        await File.WriteAllTextAsync(options.CertFile, Join(sent));

        await UseEverywhereAsync(options);

        string Join(string names) => string.Concat(names.Split(' ').Select(name => name switch
        {
            "own" => own,
            _ => File.ReadAllText((name switch { "root" => _root, "middle" => _middle, _ => namesake }).CaFile),
        }));
    }

    [Theory]
    [InlineData("utf-16")]
    [InlineData("joined")]
    [InlineData("one file")]
    public async Task Each_file_format_is_accepted(string form)
    {
        TlsOptions options = _root.Issue();
        string key = await File.ReadAllTextAsync(options.KeyFile);
        foreach (string file in (string[])[options.CaFile, options.CertFile, options.KeyFile])
        {
            string text = await File.ReadAllTextAsync(file);
            await File.WriteAllBytesAsync(file, form switch
            {
                "utf-16" => Encoding.Unicode.GetBytes("\uFEFF" + text.ReplaceLineEndings("\r\n")),
                "joined" => Encoding.UTF8.GetBytes($"\uFEFF# a note\uFEFF{text.TrimEnd()}\uFEFF{text}"),
                _ => Encoding.UTF8.GetBytes(key + text),
            });
        }

        await UseEverywhereAsync(options);
    }

    [Theory]
    [InlineData("namesake", "its certificate is not signed by a CA in ")]
    [InlineData("expired", "its CA CN=middle expired at ")]
    [InlineData("clients only", "its CA CN=middle does not allow server authentication")]
    public async Task A_trusted_intermediate_is_checked(string fault, string reason)
    {
        using TestAuthority signer = new(
            "middle", _root, fault is "clients only" ? TlsChain.ClientAuthentication : null, isExpired: fault is "expired");
        TlsOptions options = signer.Issue();
        options.Rpc = false;
        await File.AppendAllTextAsync(options.CertFile, await File.ReadAllTextAsync(signer.CaFile));
        using TlsCertificates certificates = TlsCertificates.Open(options);
        await using WebApplication api = await ServeAsync(certificates);

        string line = await InProcess.FailAsync(
            _root.PathOf(""), null, "server", "members", "-address", api.Urls.Single(), "-ca-cert",
            fault is "namesake" ? _middle.CaFile : signer.CaFile);

        Assert.Contains($"TLS failed: {reason}", line, StringComparison.Ordinal);
    }

    [Fact]
    [Vetted]
    public async Task A_client_of_another_authority_with_the_same_name_is_refused()
    {
        using TestAuthority namesake = new("middle", _root);
        TlsOptions client = namesake.Issue();
        await File.AppendAllTextAsync(client.CertFile, await File.ReadAllTextAsync(namesake.CaFile));
        TlsOptions options = _middle.Issue();
        options.VerifyHttpsClient = true;
        using TlsCertificates certificates = TlsCertificates.Open(options);
        await using WebApplication api = await ServeAsync(certificates);

        string line = await InProcess.FailAsync(
            _root.PathOf(""), null, "server", "members", "-address", api.Urls.Single(), "-ca-cert", _middle.CaFile,
            "-client-cert", client.CertFile, "-client-key", client.KeyFile);

        Assert.Contains("it may require a -client-cert", line, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_client_certificate_is_suggested_only_if_the_server_asks_for_one(bool asks, bool hasCertificate)
    {
        TlsOptions options = _middle.Issue();
        options.VerifyHttpsClient = asks;
        using TlsCertificates certificates = TlsCertificates.Open(options);
        await using WebApplication api = await ServeAsync(certificates, static context => context.Abort());
        string[] own = hasCertificate ? ["-client-cert", options.CertFile, "-client-key", options.KeyFile] : [];

        string line = await InProcess.FailAsync(
            _root.PathOf(""), null, ["server", "members", "-address", api.Urls.Single(), "-ca-cert", _middle.CaFile, .. own]);

        Assert.True(asks == line.Contains("-client-cert", StringComparison.Ordinal), line);
    }

    // On macOS, .NET reports a configured certificate as used even if the server has not asked for it.
    [FactOn(Systems.Linux)]
    public Task A_certificate_that_the_server_has_not_asked_for_is_not_blamed() =>
        A_client_certificate_is_suggested_only_if_the_server_asks_for_one(asks: false, hasCertificate: true);

    // A server does not start with a chain that other servers would refuse because of an authority's uses.
    [Fact]
    public void An_authority_for_servers_only_is_refused_at_the_start()
    {
        using TestAuthority limited = new("limited", _root, TlsChain.ServerAuthentication);
        TlsOptions options = limited.Issue();
        options.CaFile = _root.CaFile;
        File.AppendAllText(options.CertFile, File.ReadAllText(limited.CaFile));

        Assert.EndsWith(
            "its CA CN=limited does not allow client authentication", Assert.Single(options.Problems()),
            StringComparison.Ordinal);
    }

    // Like openssl verify, .NET on Linux takes such a certificate for self-signed, unless it has both key identifiers.
    [FactOn(Systems.Linux)]
    public async Task A_certificate_with_the_subject_of_its_CA_is_refused_for_that()
    {
        const string Cause = "its certificate has the same subject as its issuer, CN=root, and so counts as self-signed; ";
        TlsOptions options = _root.Issue("root");
        options.VerifyServerHostname = false;

        Assert.Contains(Cause, Assert.Single(options.Problems()), StringComparison.Ordinal);
        options.Rpc = false;
        using TlsCertificates certificates = TlsCertificates.Open(options);
        await using WebApplication api = await ServeAsync(certificates);
        string[] command = ["server", "members", "-address", api.Urls.Single()];
        Assert.Contains(Cause, await InProcess.FailAsync(_root.PathOf(""), null, command), StringComparison.Ordinal);
        Assert.Contains(
            Cause, await InProcess.FailAsync(_root.PathOf(""), null, [.. command, "-ca-cert", options.CaFile]),
            StringComparison.Ordinal);
    }

    [FactOn(Systems.Linux)]
    public void An_intermediate_with_the_subject_of_its_root_is_refused_for_that_unless_it_is_trusted()
    {
        using TestAuthority namesake = new("root", _root);
        TlsOptions options = namesake.Issue();
        File.AppendAllText(options.CertFile, File.ReadAllText(namesake.CaFile));
        Assert.Empty(options.Problems());

        options.CaFile = _root.CaFile;

        Assert.Contains(
            "its CA has the same subject as its issuer, CN=root, ", Assert.Single(options.Problems()), StringComparison.Ordinal);
    }

    [Fact]
    public void A_self_signed_certificate_with_the_subject_of_the_CA_is_not_signed_by_it()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        TlsOptions options = SelfSigned(new("CN=root", key, HashAlgorithmName.SHA256), key);
        options.CaFile = _root.CaFile;
        options.Rpc = true;
        options.VerifyServerHostname = false;

        Assert.Contains("must be signed by a CA in ", Assert.Single(options.Problems()), StringComparison.Ordinal);
    }

    [FactOn(Systems.Linux)]
    public async Task A_certificate_with_key_identifiers_may_have_the_subject_of_its_CA()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=server.global.nomad", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        TlsOptions authority = SelfSigned(request, key);

        await InProcess.EndAsync(
            0, _root.PathOf(""), null, "tls", "cert", "create", "-server", "-ca", authority.CertFile, "-key", authority.KeyFile);

        await UseEverywhereAsync(new()
        {
            CaFile = authority.CertFile,
            CertFile = _root.PathOf("global-server-nomad.pem"),
            KeyFile = _root.PathOf("global-server-nomad-key.pem"),
        });
    }

    // A server does not start with a key that no handshake would succeed with.
    [FactOn(Systems.Linux)]
    public void A_curve_that_TLS_lacks_is_refused_at_the_start()
    {
        using ECDsa key = ECDsa.Create(ECCurve.CreateFromFriendlyName("secp256k1"));
        TlsOptions options = SelfSigned(new("CN=s1", key, HashAlgorithmName.SHA256), key);

        Assert.Contains("that this system's TLS accepts: ", Assert.Single(options.Problems()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("der", "cert", "must contain a certificate in PEM form")]
    [InlineData("cut", "cert", "must contain a certificate in PEM form, from -----BEGIN CERTIFICATE----- to -----END")]
    [InlineData("junk", "cert", "must not contain a corrupt certificate")]
    [InlineData("swapped", "key", "must contain a private key in PEM form")]
    [InlineData("reversed", "key", "must be the key of the first certificate in ")]
    [InlineData("openssh", "key", ", in PKCS #1, PKCS #8 or SEC 1")]
    [InlineData("encrypted", "key", "must not be encrypted; openssl pkey -in FILE -out NEWFILE writes it without a password")]
    [InlineData("ed25519", "key", "must be an RSA or ECDSA key that may sign, as .NET requires for TLS; ")]
    public async Task The_true_reason_is_reported(string fault, string file, string reason)
    {
        TlsOptions options = _root.Issue();
        string own = await File.ReadAllTextAsync(options.CertFile);
        using X509Certificate2 certificate = X509Certificate2.CreateFromPem(own);
        await (fault switch
        {
            "der" => File.WriteAllBytesAsync(options.CertFile, certificate.RawData),
            "cut" => File.WriteAllTextAsync(options.CertFile, own[..200]),
            "junk" => File.AppendAllTextAsync(options.CertFile, PemEncoding.WriteString("CERTIFICATE", [1, 2])),
            "swapped" => File.WriteAllTextAsync(options.KeyFile, own),
            "reversed" => File.WriteAllTextAsync(options.CertFile, await File.ReadAllTextAsync(_root.CaFile) + own),
            "openssh" => File.WriteAllTextAsync(options.KeyFile, PemEncoding.WriteString("OPENSSH PRIVATE KEY", [1, 2])),
            "encrypted" => File.WriteAllTextAsync(options.KeyFile, PemEncoding.WriteString("ENCRYPTED PRIVATE KEY", [1, 2])),
            _ => File.WriteAllTextAsync(options.CertFile, Ed25519Certificate()),
        });

        string line = await InProcess.FailAsync(
            _root.PathOf(""), null, "server", "members", "-address=https://127.0.0.1:1", "-client-cert", options.CertFile,
            "-client-key", options.KeyFile);

        Assert.StartsWith($"error: --client-{file} ", line, StringComparison.Ordinal);
        Assert.Contains(reason, line, StringComparison.Ordinal);
        Assert.Contains(reason, Assert.Single(options.Problems()), StringComparison.Ordinal);
    }

    // An authority with an RSA key and without a key identifier signs certificates, as with Nomad's command.
    [Fact]
    public async Task An_authority_created_by_another_tool_can_sign()
    {
        using RSA key = RSA.Create(2_048);
        CertificateRequest request = new("CN=other", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        TlsOptions authority = SelfSigned(request, key);

        await InProcess.EndAsync(
            0, _root.PathOf(""), null, "tls", "cert", "create", "-server", "-ca", authority.CertFile, "-key", authority.KeyFile);

        await UseEverywhereAsync(new()
        {
            CaFile = authority.CertFile,
            CertFile = _root.PathOf("global-server-nomad.pem"),
            KeyFile = _root.PathOf("global-server-nomad-key.pem"),
        });
        TlsOptions leaf = _root.Issue();
        Assert.EndsWith(
            "must be a certificate authority; CN=server.global.nomad may not sign certificates",
            await InProcess.FailAsync(
                _root.PathOf(""), null, "tls", "cert", "create", "-cli", "-ca", leaf.CertFile, "-key", leaf.KeyFile),
            StringComparison.Ordinal);
    }

    private static string Ed25519Certificate()
    {
        using ECDsa signer = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        X500DistinguishedName name = new("CN=s1");
        PublicKey key = new(new Oid("1.3.101.112"), null, new AsnEncodedData(new byte[32]));
        using X509Certificate2 certificate = new CertificateRequest(name, key, HashAlgorithmName.SHA256).Create(
            name, X509SignatureGenerator.CreateForECDsa(signer), DateTimeOffset.UnixEpoch, DateTimeOffset.MaxValue, [1]);
        return certificate.ExportCertificatePem();
    }

    private static async Task<WebApplication> ServeAsync(TlsCertificates certificates, Action<HttpContext>? onRequest = null)
    {
        WebApplication api = OperatorWebHost.Create(new FakeOperator(), "127.0.0.1:0", builder =>
        {
            ApiServer.AllowAnonymous(builder);
            builder.Services.Configure<OperatorApiOptions>(options => options.Certificates = certificates);
        });
        api.Use((context, next) =>
        {
            onRequest?.Invoke(context);
            return next(context);
        });
        await api.StartAsync();
        return api;
    }

    private TlsOptions SelfSigned(CertificateRequest request, AsymmetricAlgorithm key)
    {
        using X509Certificate2 certificate = request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.MaxValue);
        TlsOptions options = new() { CertFile = _root.PathOf("self.pem"), KeyFile = _root.PathOf("self-key.pem"), Rpc = false };
        File.WriteAllText(options.CertFile, certificate.ExportCertificatePem());
        File.WriteAllText(options.KeyFile, key.ExportPkcs8PrivateKeyPem());
        return options;
    }

    // Both sides of both ports use the same files.
    private async Task UseEverywhereAsync(TlsOptions options)
    {
        options.VerifyHttpsClient = true;
        using TlsCertificates certificates = TlsCertificates.Open(options);
        TaskCompletionSource received = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using TcpTransport one =
            new(TcpHarness.Defaults with { Certificates = certificates }, _ => received.TrySetResult());
        await using TcpTransport other = new(TcpHarness.Defaults with { Certificates = certificates }, _ => { });
        one.Start();
        other.Start();
        Assert.True(other.TrySend(Pings.To(one.Address)));
        await received.Task.DefaultTimeout();

        await using WebApplication api = await ServeAsync(certificates);
        await InProcess.EndAsync(
            0, _root.PathOf(""), null, "server", "members", "-address", api.Urls.Single(), "-ca-cert", options.CaFile,
            "-client-cert", options.CertFile, "-client-key", options.KeyFile);
    }
}
