using System.Net;
using RaftSim.Runtime;

namespace RaftSim.Cli.Settings;

/// <summary>Checks the ports that other machines can reach, which are those that are not on loopback.</summary>
internal static class PortProtection
{
    /// <summary>
    /// Throws <see cref="UsageException"/> if such a port would not authenticate its callers, unless the settings have explicitly
    /// turned that off.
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
        bool hasCertificates = generatesCertificates || tls is not { CaFile: "", CertFile: "", KeyFile: "" };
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

        void AddExposed(string kind, IEnumerable<IPEndPoint> ports, string protection, string optOut)
        {
            if (ports.Where(IsExposed).ToList() is [_, ..] exposed)
            {
                open.Add(($"the {kind} address {string.Join(" or ", exposed)}", protection, optOut));
            }
        }
    }

    /// <summary>Warns in one line if such a port has no TLS, or if the HTTP API serves anonymous clients on it.</summary>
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

    private static bool IsExposed(IPEndPoint port) => !IPAddress.IsLoopback(port.Address);
}
