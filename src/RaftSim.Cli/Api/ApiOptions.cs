using System.CommandLine;
using RaftSim.Cli.Output;
using RaftSim.Client;

namespace RaftSim.Cli.Api;

/// <summary>
/// The general options of Nomad's commands, for every command that connects to a running cluster. If an option is missing or
/// empty, Nomad's environment variable is used.
/// </summary>
internal static class ApiOptions
{
    /// <summary>The option whose value is a secret.</summary>
    public const string TokenOption = "--token";

    private static readonly EnvOption _address = new(
        "--address", NomadEnvironment.Address, "URL",
        $"The HTTP address of any server, or several with commas. Default: {ApiAddress.Default}.");

    private static readonly EnvOption _region = new(
        "--region", NomadEnvironment.Region, "NAME", "The region to query, by default the server's own.");

    private static readonly EnvOption _namespace = new(
        "--namespace", NomadEnvironment.Namespace, "NAME",
            "The namespace to send with each request; servers and their settings are not namespaced.");

    private static readonly EnvOption _token = new(
        TokenOption, NomadEnvironment.Token, "TOKEN", "The ACL token, sent as X-Nomad-Token.");

    private static readonly EnvOption _caCert = new(
        "--ca-cert", NomadEnvironment.CaCert, "FILE", "A PEM file with the certificate authorities that verify the server.");

    private static readonly EnvOption _caPath = new(
        "--ca-path", NomadEnvironment.CaPath, "DIR",
            "A directory of PEM files with certificate authorities, used if --ca-cert is not given.");

    private static readonly EnvOption _clientCert = new(
        "--client-cert", NomadEnvironment.ClientCert, "FILE", "A PEM file with the client certificate.");

    private static readonly EnvOption _clientKey = new("--client-key", NomadEnvironment.ClientKey, "FILE",
        "A PEM file with the client certificate's private key.");

    private static readonly EnvOption _serverName = new(
        "--tls-server-name", NomadEnvironment.ServerName, "NAME", "The name that the server's certificate must have.");

    private static readonly EnvOption _skipVerify = new(
        "--tls-skip-verify", NomadEnvironment.SkipVerify, null,
        "Accepts every certificate, so any program can pose as the server.");

    private static readonly EnvOption _noColor =
        new("--no-color", "NOMAD_CLI_NO_COLOR", null, "Prints plain text on a terminal.");

    private static readonly EnvOption _forceColor = new(
        "--force-color", "NOMAD_CLI_FORCE_COLOR", null, "Uses colours even in a file or a pipe.");

    private static readonly EnvOption[] _connectionOptions =
        [_region, _namespace, _token, _caCert, _caPath, _clientCert, _clientKey, _serverName, _skipVerify, _noColor, _forceColor];

    /// <summary>Adds the options to a command, and returns the command.</summary>
    /// <remarks>
    /// Each command gets new option instances: an option retains every command to which it was ever added, and a process may run
    /// thousands of command lines.
    /// </remarks>
    public static Command AddTo(Command command)
    {
        command.Add(_address.Create());
        return AddWithoutAddressTo(command);
    }

    /// <summary>
    /// Adds all options except the address, for a command that gets the address in another way. Returns the command.
    /// </summary>
    public static Command AddWithoutAddressTo(Command command)
    {
        Array.ForEach(_connectionOptions, entry => command.Add(entry.Create()));
        command.Options.Single(static option => option.Name is "--tls-skip-verify").Aliases.Add("--insecure");
        return command;
    }

    /// <summary>Creates a client for the server and with the credentials that the options name.</summary>
    public static OperatorClient Connect(ParseResult parsed, Terminal terminal) => new(Read(parsed, terminal));

    /// <summary>Creates a client for an address that is given by another option.</summary>
    public static OperatorClient Connect(ParseResult parsed, Terminal terminal, string option, string address) =>
        new(Read(parsed, terminal, new(option, address)));

    /// <summary>
    /// Creates a client for a command that acts on the addressed server itself, and so must not fail over to another.
    /// </summary>
    public static OperatorClient ConnectToOne(ParseResult parsed, Terminal terminal, string action) =>
        _address.Read(parsed, terminal) is { } given && ApiAddress.ParseAll(given).Length > 1
            ? throw (given with { Value = ApiAddress.Masked(given.Value) }).Invalid($"must name only the server that {action}")
            : Connect(parsed, terminal);

    /// <summary>Returns the client's settings, perhaps with an address from another option.</summary>
    public static ClusterClientOptions Read(ParseResult parsed, Terminal terminal, SourcedValue? address = null)
    {
        return new()
        {
            LookupEnv = variable => Find(variable) switch
            {
                { } option => option.Read(parsed, terminal),
                _ when variable is NomadEnvironment.Address => address ?? _address.Read(parsed, terminal),
                _ => terminal.EnvVar(variable) is { } value ? new(variable, value) : null,
            },
            NameOf = variable => Find(variable)?.Option[1..] ?? address?.Source ?? "-address",
            PathOf = file => OptionFile.PathOf(file, terminal.CurrentDirectory),
            Log = line => terminal.Error.WriteLine(CommandLine.FormatError(line)),
            Time = terminal.Time,
            IsInteractive = true,
        };

        static EnvOption? Find(string variable) =>
            Array.Find(_connectionOptions, one => one.Variable.Equals(variable, StringComparison.Ordinal));
    }

    /// <summary>Whether an option or a variable about TLS is set.</summary>
    public static bool HasTlsSettings(ParseResult parsed, Terminal terminal) =>
        new[] { _caCert, _caPath, _clientCert, _serverName }.Any(entry => entry.Read(parsed, terminal) is not null)
        || _skipVerify.Read(parsed, terminal)?.ToBool() == true;

    /// <summary>Reads a boolean environment variable in Go's syntax. Returns false if it is not set.</summary>
    public static bool ReadBoolVariable(Terminal terminal, string variable) =>
        terminal.EnvVar(variable) is { } value && new SourcedValue(variable, value).ToBool();

    /// <summary>Returns the terminal for the command's output, with plain text if the user wants no colour.</summary>
    public static Terminal Output(ParseResult parsed, Terminal terminal) =>
        IsOn(_noColor, parsed, terminal) ? terminal with { Display = null, ErrorDisplay = null } : terminal;

    /// <summary>Returns the terminal for coloured output, which the user can also force for a file or a pipe.</summary>
    public static Terminal ColourOutput(ParseResult parsed, Terminal terminal) => Output(
        parsed,
        terminal.Display is null && IsOn(_forceColor, parsed, terminal)
            ? terminal with { Display = PlainText.ColourConsole(terminal.Out) }
            : terminal);

    /// <summary>Creates a flag.</summary>
    public static Option<bool> Flag(string name, string description) => new("--" + name)
    {
        Description = description,
    };

    /// <summary>Creates an option with a value.</summary>
    public static Option<string?> Value(string name, string helpName, string description) => new("--" + name)
    {
        Description = description,
        HelpName = helpName,
    };

    // As in Nomad, any value of a colour variable enables it.
    private static bool IsOn(EnvOption colour, ParseResult parsed, Terminal terminal) =>
        colour.Flag(parsed) ?? (terminal.EnvVar(colour.Variable) is not null);

    // An option with its environment variable. Without a value name, it is a flag.
    private sealed record EnvOption(string Option, string Variable, string? ValueName, string Description)
    {
        public Option Create()
        {
            Option option = ValueName is null ? new Option<bool>(Option) : new Option<string?>(Option) { HelpName = ValueName };
            option.Description = $"{Description} Overrides {Variable}.";
            return option;
        }

        public SourcedValue? Read(ParseResult parsed, Terminal terminal)
        {
            string? value = ValueName is null ? Flag(parsed)?.ToString() : parsed.GetValue<string?>(Option);
            if (!string.IsNullOrEmpty(value))
            {
                return new(Option, value);
            }

            return terminal.EnvVar(Variable) is { } variable ? new(Variable, variable) : null;
        }

        public bool? Flag(ParseResult parsed) =>
            parsed.GetResult(Option) is System.CommandLine.Parsing.OptionResult { Implicit: false }
                ? parsed.GetValue<bool>(Option)
                : null;
    }
}
