using System.Net;
using RaftSim.Runtime;

namespace RaftSim.Cli.Settings;

/// <summary>Checks that ports have the protection that they need, and that which the settings ask for.</summary>
internal static class PortProtection
{
    /// <summary>
    /// Throws <see cref="UsageException"/> if a port beyond loopback would not authenticate its callers, unless the settings have
    /// explicitly turned that off. It also throws if any port lacks a protection that an ignored setting asks for.
    /// </summary>
    /// <param name="values">The settings.</param>
    /// <param name="http">The HTTP ports.</param>
    /// <param name="raft">The Raft ports.</param>
    /// <param name="generatesCertificates">Whether the command uses its own certificates in place of the TLS settings.</param>
    public static void Require(
        SettingValues values, IEnumerable<IPEndPoint> http, IEnumerable<IPEndPoint> raft, bool generatesCertificates = false)
    {
        TlsOptions tls = new();
        if (!generatesCertificates)
        {
            ServerSettings.Set(values, tls);
        }

        // Incomplete TLS settings get their own error, which does not suggest turning TLS off.
        bool hasCertificates = generatesCertificates || tls.HasFiles;
        RejectIgnored(values, hasCertificates, hasAccessControl: AccessFile.IsEnabled(values) || tls.VerifyHttpsClient);
        List<(string Ports, string Protection, string OptOut)> open = [];
        if (!hasCertificates && tls.Rpc)
        {
            AddExposed("Raft", raft, "TLS (--tls-ca-file, --tls-cert-file, --tls-key-file)", "--tls-rpc=false");
        }

        if (!AccessFile.IsEnabled(values) && !AccessFile.AllowsAnonymous(values) && !tls.VerifyHttpsClient)
        {
            AddExposed("HTTP", http, "access control (--acl)", "--acl=false");
        }

        if (open.Count > 0)
        {
            throw new UsageException(
                $"anyone who reaches {string.Join(" or ", open.Select(static one => one.Ports))} could read and change all data. "
                + $"Set up {string.Join(" and ", open.Select(static one => one.Protection))}, as docs/guides/SECURITY.md shows. "
                + $"Or, if a firewall keeps strangers out, add {string.Join(' ', open.Select(static one => one.OptOut))}");
        }

        if (!hasCertificates && Array.Find([KnownSettings.TlsRpc, KnownSettings.TlsHttp], IsTurnedOn) is { } ignored)
        {
            throw new UsageException($"{values.NameOf(ignored)} is ignored without certificates, so there would be no TLS. Set "
                + "--tls-ca-file, --tls-cert-file and --tls-key-file, or remove it");
        }

        bool IsTurnedOn(Setting setting) => values.TextOrNull(setting) is not null && values.Flag(setting);

        void AddExposed(string kind, IEnumerable<IPEndPoint> ports, string protection, string optOut)
        {
            if (ports.Where(IsExposed).ToList() is [_, ..] exposed)
            {
                open.Add(($"the {kind} address {string.Join(" or ", exposed)}", protection, optOut));
            }
        }
    }

    /// <summary>Warns in one line if a port beyond loopback has no TLS, or serves the HTTP API to anonymous clients.</summary>
    public static void Warn(
        SettingValues values, Terminal terminal, IPEndPoint http, IPEndPoint rpc, TlsCertificates? certificates)
    {
        bool isPlaintext = (IsExposed(http) && certificates is not { Options.Http: true })
            || (IsExposed(rpc) && certificates is not { Options: { Rpc: true, RpcUpgradeMode: false } });
        List<string> missing = [];
        if (isPlaintext)
        {
            missing.Add(certificates is null
                ? "TLS (--tls-cert-file)"
                : "TLS on every port (--tls-http, --tls-rpc, --tls-rpc-upgrade-mode)");
        }

        if (IsExposed(http) && !AccessFile.IsEnabled(values) && certificates is not { Options.VerifyHttpsClient: true })
        {
            missing.Add("access control (--acl)");
        }

        if (missing.Count > 0)
        {
            terminal.Error.WriteLine(
                $"warning: other machines can reach this server, which has no {string.Join(" and no ", missing)}");
        }
    }

    private static void RejectIgnored(SettingValues values, bool hasCertificates, bool hasAccessControl)
    {
        // The command cluster generates certificates with this setting, so only the command server can lack them here.
        if (!hasCertificates && IsOn(values.TextOrNull(KnownSettings.ClusterTls)))
        {
            throw new UsageException(
                $"{values.NameOf(KnownSettings.ClusterTls)} is ignored, because only \"raftsim cluster\" generates certificates, "
                + "so this server would have no TLS. Set --tls-ca-file, --tls-cert-file and --tls-key-file, or remove it");
        }

        foreach (SourcedSetting entry in values.Misplaced.Where(static one => IsOn(one.Text)))
        {
            bool isTls = KnownSettings.IsAboutTls(entry.Setting.Name);
            if (KnownSettings.IsAboutSecurity(entry.Setting.Name) && !(isTls ? hasCertificates : hasAccessControl))
            {
                throw new UsageException(
                    $"{entry.Name} is ignored, so the server would have no {(isTls ? "TLS" : "access control")}. Write it as "
                    + $"{entry.Setting.Key} in the section {Setting.Section}, or start in a directory without this file");
            }
        }

        static bool IsOn(string? text) => !string.IsNullOrEmpty(text) && (!bool.TryParse(text, out bool isOn) || isOn);
    }

    private static bool IsExposed(IPEndPoint port) => !IPAddress.IsLoopback(port.Address);
}
