using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RaftSim.Runtime;

/// <summary>The loaded and validated content of the files that <see cref="TlsOptions"/> names.</summary>
internal sealed class TlsFiles
{
    private readonly SettingErrors _problems;

    private TlsFiles(TlsOptions options) => _problems = options.Check();

    /// <summary>The validation errors, one line each. If there are any, the content is not complete.</summary>
    public IReadOnlyList<string> Problems => _problems.Messages;

    /// <summary>The certificate with its key and the intermediate certificates, as connections use them.</summary>
    public SslStreamCertificateContext? Context { get; private set; }

    /// <summary>The trusted CAs.</summary>
    public TlsTrust Trust { get; private set; } = new([], "");

    /// <summary>The certificate's chain.</summary>
    public TlsChain Chain { get; private set; } = new([]);

    /// <summary>Reads and checks the files.</summary>
    /// <param name="options">Names the files.</param>
    /// <param name="region">The region of the server.</param>
    public static TlsFiles Read(TlsOptions options, string region)
    {
        TlsFiles files = new(options);
        if (files.Problems.Count == 0 && options.IsEnabled)
        {
            files.ReadAll(options, region);
        }

        return files;
    }

    /// <summary>The name that the certificates of servers have in a region. Source: Nomad's helper/tlsutil.</summary>
    public static string ServerName(string region) => $"server.{region}.nomad";

    /// <summary>Returns the content of all files as one string, for change detection; unreadable files are omitted.</summary>
    public static string ContentOf(TlsOptions options)
    {
        TlsFiles files = new(options);
        string[] paths = [options.CaFile, options.CertFile, options.KeyFile];
        return string.Join(
            '\0', paths.Select(path => path.Length > 0 ? files.TryLoad("", path, PemFiles.ReadText) : ""));
    }

    private void ReadAll(TlsOptions options, string region)
    {
        X509Certificate2Collection? all = TryLoad(nameof(options.CertFile), options.CertFile, PemFiles.Certificates);
        if (options.CaFile.Length > 0)
        {
            Trust = TryLoad(nameof(options.CaFile), options.CaFile, static path =>
                new TlsTrust(PemFiles.Certificates(path), path)) ?? Trust;
        }

        X509Certificate2? certificate = all is null
            ? null
            : TryLoad(nameof(options.KeyFile), options.KeyFile, path => PemFiles.WithKey(all[0], options.CertFile, path));
        if (Problems.Count > 0)
        {
            return;
        }

        Context = TryLoad(nameof(options.CertFile), options.CertFile, _ =>
        {
            X509Certificate2Collection others = [.. all!.Skip(1)];
            SslStreamCertificateContext context = SslStreamCertificateContext.Create(certificate!, others, offline: true);
            CheckChain(options, region, context, others);
            return TlsSelfTest.FindError(context) is { } reason
                ? throw new CryptographicException($"must have a key and a signature that this system's TLS accepts: {reason}")
                : context;
        });
    }

    // Records an exception as a validation error of the setting.
    private T? TryLoad<T>(string name, string path, Func<string, T> load)
        where T : class
    {
        try
        {
            return load(path);
        }
        catch (CryptographicException e)
        {
            _problems.Check(false, name, path, e.Message);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            _problems.Check(false, name, path, $"must be a file that can be read: {DeniedAccess.DescribeForFile(path, e)}");
        }

        return null;
    }

    // Applies the checks that peers will apply to this server's chain, except for the validity period: the log warns about
    // expiry, and a server must be able to start with an expired certificate, so that it can at least respond.
    private void CheckChain(
        TlsOptions options, string region, SslStreamCertificateContext local, X509Certificate2Collection others)
    {
        X509Certificate2 certificate = local.TargetCertificate;
        TlsChain? trusted = Trust.ChainsOf(certificate, [.. local.IntermediateCertificates])
            .OrderByDescending(static chain => chain.ChainError() is null && MutualUsageError(chain) is null)
            .ThenByDescending(static chain => chain.FirstToExpire.NotAfter)
            .FirstOrDefault();
        Chain =
            trusted ?? new([.. local.IntermediateCertificates.Prepend(certificate).Select(static one => TlsCertInfo.Of(one))]);
        if (!options.Rpc)
        {
            return;
        }

        string name = ServerName(region);
        string? chainError = trusted is null ? TlsTrust.SameSubjectError(certificate, others) : trusted.ChainError();
        Require(
            $"must be signed by a CA in {options.CaFile}, and contain all intermediate certificates",
            trusted is not null || chainError is not null);
        RequireNoError("must be accepted by other servers", chainError);
        Require($"must be a certificate for {name}",
            !options.VerifyServerHostname || TlsTrust.HostnameError(certificate, name) is null);
        RequireNoError(
            "must be for server and client authentication, because servers connect to each other", MutualUsageError(Chain));

        void RequireNoError(string rule, string? error) => Require($"{rule}: {error}", error is null);

        void Require(string rule, bool condition) => _problems.Check(condition, nameof(options.CertFile), options.CertFile, rule);
    }

    private static string? MutualUsageError(TlsChain chain) =>
        chain.UsageError(TlsChain.ServerAuthentication) ?? chain.UsageError(TlsChain.ClientAuthentication);
}
