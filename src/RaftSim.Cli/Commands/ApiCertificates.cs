using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using RaftSim.Cli.Certificates;
using RaftSim.Runtime;

namespace RaftSim.Cli.Commands;

/// <summary>How a client and a server authenticate each other, if the address begins with https.</summary>
/// <param name="CaCert">A PEM file with the authorities that the client trusts.</param>
/// <param name="CaPath">A folder of such files, which counts without that file. Without both, those of the system count.</param>
/// <param name="ClientCert">A PEM file with the certificate of the client, followed by intermediate ones.</param>
/// <param name="ClientKey">A PEM file with its key; <see langword="null"/> if that is in the file of the certificate.</param>
/// <param name="ServerName">The name that the server's certificate must have, in place of the host of the address.</param>
/// <param name="SkipsCheck">Whether every server is accepted.</param>
internal sealed record ApiCertificates(
    GivenValue? CaCert,
    GivenValue? CaPath,
    GivenValue? ClientCert,
    GivenValue? ClientKey,
    GivenValue? ServerName,
    bool SkipsCheck)
{
    /// <summary>Loads the files. A refused server causes an <see cref="AuthenticationException"/> with the reason.</summary>
    /// <param name="folder">The current folder.</param>
    /// <param name="host">The host of the address.</param>
    /// <param name="time">The source of time.</param>
    public SslClientAuthenticationOptions Load(string folder, string host, TimeProvider time)
    {
        if (ServerName is not null && Uri.CheckHostName(ServerName.Value) == UriHostNameType.Unknown)
        {
            throw new UsageException($"{ServerName.Source} \"{ServerName.Value}\": must be a host name");
        }

        TlsTrust? trust = LoadTrust(folder);
        return new()
        {
            TargetHost = ServerName?.Value ?? host,
            ClientCertificateContext = LoadOwn(folder),
            CertificateChainPolicy = trust is null && !SkipsCheck ? null : TlsTrust.NewPolicy(),
            RemoteCertificateValidationCallback = (connection, certificate, chain, errors) =>
                !SkipsCheck && WhyNot((SslStream)connection, certificate as X509Certificate2, chain, errors) is { } reason
                    ? throw new AuthenticationException(reason)
                    : true,
        };

        string? WhyNot(SslStream connection, X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors)
        {
            if (certificate is null || chain is null)
            {
                return "it has no certificate";
            }

            // The other side may also be a proxy with TLS of its own.
            string name = ServerName?.Value ?? connection.TargetHostName;
            string? untrusted = trust is null
                ? WhyNotBySystem(chain, errors)
                : trust.WhyNot(certificate, chain.ChainPolicy.ExtraStore, TlsChain.ServerAuthentication, time.GetUtcNow());
            return untrusted ?? (TlsTrust.WhyOther(certificate, name, allowCommonName: true) is { } other
                ? $"{other}; -tls-server-name sets the expected name"
                : null);
        }
    }

    private static string? WhyNotBySystem(X509Chain chain, SslPolicyErrors errors) =>
        errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors)
            ? "this system does not trust its certificate "
                + $"({string.Join(", ", chain.ChainStatus.Select(static one => one.StatusInformation.Trim()))}); "
                + "-ca-cert names its authority"
            : null;

    private TlsTrust? LoadTrust(string folder)
    {
        if (CaCert is not null)
        {
            return new(PemOptions.Certificates(CaCert, folder), CaCert.Value);
        }

        if (CaPath is null)
        {
            return null;
        }

        string[] files = OptionFile.Use(
            CaPath.Source, CaPath.Value, folder, static path => Directory.GetFiles(path, "*", SearchOption.AllDirectories));
        return files.Length == 0
            ? throw new UsageException($"{CaPath.Source} {CaPath.Value}: must contain a file with a certificate")
            : new([.. files.SelectMany(file => PemOptions.Certificates(CaPath with { Value = file }, folder))], CaPath.Value);
    }

    private SslStreamCertificateContext? LoadOwn(string folder)
    {
        if (ClientCert is null)
        {
            return ClientKey is null ? null : throw new UsageException($"{ClientKey.Source}: needs --client-cert");
        }

        X509Certificate2Collection all = PemOptions.Certificates(ClientCert, folder);
        return SslStreamCertificateContext.Create(
            PemOptions.KeyFor(all, ClientCert, ClientKey ?? ClientCert, folder), [.. all.Skip(1)], offline: true);
    }
}
