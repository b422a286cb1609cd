using System.CommandLine;
using System.Globalization;
using System.Net;
using RaftSim.Cli.Api;
using RaftSim.Cli.Certificates;
using RaftSim.Cli.Output;

namespace RaftSim.Cli.Commands;

/// <summary><c>raftsim tls</c>: generates certificates, with the options and file names of Nomad's commands.</summary>
internal static class TlsCommand
{
    private const int DaysMax = 36_500;

    private static readonly Option<int> _caDays = Days(1_825);
    private static readonly Option<int> _days = Days(365);

    private static readonly Option<string> _commonName = new("--common-name")
    {
        Description = "The name of the certificate authority.",
        HelpName = "NAME",
        DefaultValueFactory = static _ => "RaftSim CA",
    };

    private static readonly Option<bool> _server = ApiOptions.Flag("server",
        "For a server. Its holder can act as a server of the region, so keep the key on that server.");

    private static readonly Option<bool> _client = ApiOptions.Flag("client", "For a program that uses the HTTP API.");
    private static readonly Option<bool> _cli = ApiOptions.Flag("cli", "For an operator at the command line.");

    private static readonly Option<string> _region = new("--region")
    {
        Description = "The region of the server.",
        HelpName = "NAME",
        DefaultValueFactory = static _ => "global",
    };

    private static readonly Option<string[]> _names = new("--additional-dnsname")
    {
        Description = "A host name that clients use for the server, besides localhost. Can be repeated.",
        HelpName = "NAME",
    };

    private static readonly Option<string[]> _addresses = new("--additional-ipaddress")
    {
        Description = "An IP address that clients use for the server, besides 127.0.0.1. Can be repeated.",
        HelpName = "IP",
    };

    private static readonly Option<string?> _ca = ApiOptions.Value(
        "ca", "FILE", $"The CA certificate. [default: {CertificateFiles.CaName}.pem]");

    private static readonly Option<string?> _key = ApiOptions.Value(
        "key", "FILE", $"The CA's private key. [default: {CertificateFiles.CaName}-key.pem]");

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal)
    {
        Command ca = new("create", "Creates a certificate authority: two files in the current directory.\n\n"
            + "Example:\n  raftsim tls ca create") { _commonName, _caDays };
        ca.SetAction(parsed => CreateCa(parsed, terminal));
        Command certificate = new("create", "Creates a certificate signed by the CA: two files in the current directory.\n\n"
            + "Examples:\n"
            + "  raftsim tls cert create -server -additional-ipaddress 10.0.0.1\n"
            + "  raftsim tls cert create -cli")
        {
            _server, _client, _cli, _region, _names, _addresses, _days, _ca, _key,
        };
        certificate.SetAction(parsed => CreateCertificate(parsed, terminal));
        return new Command("tls", "Creates certificates for TLS.")
        {
            new Command("ca", "Creates a certificate authority.") { ca },
            new Command("cert", "Creates certificates.") { certificate },
        };
    }

    private static Option<int> Days(int defaultDays) => new("--days")
    {
        Description = "How many days it is valid.",
        HelpName = "DAYS",
        DefaultValueFactory = _ => defaultDays,
    };

    private static int DaysOf(ParseResult parsed, Option<int> option)
    {
        int days = parsed.GetValue(option);
        return days is > 0 and <= DaysMax
            ? days
            : throw new UsageException(string.Create(
                CultureInfo.InvariantCulture, $"--days {days}: must be from 1 to {DaysMax}"));
    }

    private static IPAddress AddressOf(string text) => IPAddress.TryParse(text, out IPAddress? ip)
        ? ip
        : throw new UsageException($"{_addresses.Name} {text}: must be an IP address");

    // Only the first label of a host name can be a wildcard.
    private static void RequireHost(string option, string value, string host, string rule)
    {
        if (Uri.CheckHostName(host.StartsWith("*.", StringComparison.Ordinal) ? host[2..] : host) != UriHostNameType.Dns)
        {
            throw new UsageException($"{option} {value}: {rule}");
        }
    }

    private static int CreateCa(ParseResult parsed, Terminal terminal)
    {
        CertificateFiles files = new(terminal.CurrentDirectory, CertificateFiles.CaName);
        files.Write(CertificateAuthority.Create(
            parsed.GetValue(_commonName)!, DaysOf(parsed, _caDays), terminal.Time.GetUtcNow()));
        PrintSaved(terminal, files);
        return 0;
    }

    private static int CreateCertificate(ParseResult parsed, Terminal terminal)
    {
        string[] roles = [.. new[] { _server, _client, _cli }.Where(parsed.GetValue).Select(static role => role.Name[2..])];
        if (roles is not [string role])
        {
            throw new UsageException("one of --server, --client and --cli must be given");
        }

        string region = parsed.GetValue(_region)!;
        string[] names = parsed.GetValue(_names) ?? [];
        string label = region.Contains('.', StringComparison.Ordinal) ? "" : region;
        RequireHost(_region.Name, region, label, "must be a single label of a host name");
        Array.ForEach(names, static name => RequireHost(_names.Name, name, name, "must be a host name"));
        IPAddress[] addresses = [.. (parsed.GetValue(_addresses) ?? []).Select(AddressOf)];
        CertificateFiles files = new(terminal.CurrentDirectory, CertificateFiles.NameOf(role, region));
        using CertificateAuthority ca = OpenCa(parsed, terminal);
        files.Write(ca.Issue(role, region, names, addresses, DaysOf(parsed, _days), terminal.Time.GetUtcNow()));
        PrintSaved(terminal, files);
        return 0;
    }

    private static CertificateAuthority OpenCa(ParseResult parsed, Terminal terminal)
    {
        string ca = parsed.GetValue(_ca) ?? CertificateFiles.CaName + ".pem";
        string key = parsed.GetValue(_key) ?? CertificateFiles.CaName + "-key.pem";
        return CertificateAuthority.Open(new(_ca.Name, ca), new(_key.Name, key), terminal.CurrentDirectory);
    }

    private static void PrintSaved(Terminal terminal, CertificateFiles files)
    {
        terminal.Out.WriteOneLine($"Saved {Path.GetFileName(files.Certificate)}");
        terminal.Out.WriteOneLine($"Saved {Path.GetFileName(files.Key)}");
    }
}
