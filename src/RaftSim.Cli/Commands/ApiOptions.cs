using System.CommandLine;
using RaftSim.Cli.Output;

namespace RaftSim.Cli.Commands;

/// <summary>
/// The general options of Nomad's commands, for every command that connects to a running cluster. If an option is missing or
/// empty, Nomad's environment variable counts.
/// </summary>
internal static class ApiOptions
{
    /// <summary>The option whose value is a secret.</summary>
    public const string TokenOption = "--token";

    private static readonly General _address = new(
        "--address", "NOMAD_ADDR", "URL", $"The HTTP address of any server, {ApiAddress.Default} by default.");

    private static readonly General _region = new(
        "--region", "NOMAD_REGION", "NAME", "The region to query, by default the server's own.");

    private static readonly General _namespace = new(
        "--namespace", "NOMAD_NAMESPACE", "NAME",
            "The namespace to send with each request; servers and their settings are not namespaced.");

    private static readonly General _token = new(TokenOption, "NOMAD_TOKEN", "TOKEN", "The ACL token, sent as X-Nomad-Token.");

    private static readonly General _caCert = new(
        "--ca-cert", "NOMAD_CACERT", "FILE", "A PEM file with the certificate authorities that verify the server.");

    private static readonly General _caPath = new(
        "--ca-path", "NOMAD_CAPATH", "DIR",
            "A folder of PEM files with certificate authorities, used if --ca-cert is not given.");

    private static readonly General _clientCert = new(
        "--client-cert", "NOMAD_CLIENT_CERT", "FILE", "A PEM file with the client certificate.");

    private static readonly General _clientKey = new("--client-key", "NOMAD_CLIENT_KEY", "FILE",
        "A PEM file with the client certificate's private key.");

    private static readonly General _serverName = new(
        "--tls-server-name", "NOMAD_TLS_SERVER_NAME", "NAME", "The name that the server's certificate must have.");

    private static readonly General _skipVerify = new(
        "--tls-skip-verify", "NOMAD_SKIP_VERIFY", null, "Accepts every certificate, so any program can pose as the server.");

    private static readonly General _noColor = new("--no-color", "NOMAD_CLI_NO_COLOR", null, "Prints plain text on a terminal.");

    private static readonly General _forceColor = new(
        "--force-color", "NOMAD_CLI_FORCE_COLOR", null, "Uses colours even in a file or a pipe.");

    /// <summary>Adds the options to a command, and returns the command.</summary>
    /// <remarks>
    /// Each command gets options of its own: an option keeps all commands to which it was ever added, and a process may
    /// run thousands of command lines.
    /// </remarks>
    public static Command AddTo(Command command)
    {
        command.Add(_address.Create());
        return AddAccessTo(command);
    }

    /// <summary>
    /// Adds all options except the address, for a command that gets the address in another way. Returns the command.
    /// </summary>
    public static Command AddAccessTo(Command command)
    {
        General[] all =
        [
            _region, _namespace, _token, _caCert, _caPath, _clientCert, _clientKey, _serverName, _skipVerify,
            _noColor, _forceColor,
        ];
        Array.ForEach(all, general => command.Add(general.Create()));
        command.Options.Single(static option => option.Name is "--tls-skip-verify").Aliases.Add("--insecure");
        return command;
    }

    /// <summary>Creates a client for the server and with the credentials that the options name.</summary>
    public static OperatorClient Connect(ParseResult parsed, Terminal terminal) =>
        Connect(parsed, terminal, "-address", _address.Read(parsed, terminal) ?? new("", ApiAddress.Default));

    /// <summary>Does the same for an address that another option contains.</summary>
    public static OperatorClient Connect(ParseResult parsed, Terminal terminal, string option, string address) =>
        Connect(parsed, terminal, option, new GivenValue(option, address));

    private static OperatorClient Connect(ParseResult parsed, Terminal terminal, string option, GivenValue given)
    {
        ApiAddress address = ApiAddress.Parse(given.Source, given.Value);
        ApiCertificates certificates = new(
            Read(_caCert), Read(_caPath), Read(_clientCert), Read(_clientKey), Read(_serverName),
            SkipsVerify(parsed, terminal));
        OperatorClient client = new(
            address.Url, option, certificates.Load(terminal.Folder, new Uri(address.Url).IdnHost, terminal.Time));
        client.AddParameter("region", Read(_region)?.Value);
        client.AddParameter("namespace", Read(_namespace)?.Value);
        client.Identify(Read(_token)?.Value, address.Login ?? terminal.Variable("NOMAD_HTTP_AUTH"));
        return client;

        GivenValue? Read(General general) => general.Read(parsed, terminal);
    }

    /// <summary>Whether an option or a variable about TLS is set.</summary>
    public static bool MentionsTls(ParseResult parsed, Terminal terminal) =>
        new[] { _caCert, _caPath, _clientCert, _serverName }.Any(general => general.Read(parsed, terminal) is not null)
        || SkipsVerify(parsed, terminal);

    /// <summary>Reads a variable that is true or false, in the spellings of Go. Without it, the result is false.</summary>
    public static bool Switch(Terminal terminal, string variable) => terminal.Variable(variable) switch
    {
        "1" or "t" or "T" or "true" or "True" or "TRUE" => true,
        null or "0" or "f" or "F" or "false" or "False" or "FALSE" => false,
        string other => throw new UsageException($"{variable} \"{other}\": must be true or false"),
    };

    /// <summary>Returns the terminal for the answer, with plain text if the user wants no colour.</summary>
    public static Terminal Show(ParseResult parsed, Terminal terminal) =>
        IsOn(_noColor, parsed, terminal) ? terminal with { Display = null, Screen = null } : terminal;

    /// <summary>Does the same for an answer that has colours, which the user may also want outside a terminal.</summary>
    public static Terminal ShowInColour(ParseResult parsed, Terminal terminal) => Show(
        parsed,
        terminal.Display is null && IsOn(_forceColor, parsed, terminal)
            ? terminal with { Display = PlainText.Colour(terminal.Out) }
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

    private static bool SkipsVerify(ParseResult parsed, Terminal terminal) =>
        _skipVerify.Flag(parsed) ?? Switch(terminal, _skipVerify.Variable);

    // As in Nomad, the variables about colour count with any value.
    private static bool IsOn(General colour, ParseResult parsed, Terminal terminal) =>
        colour.Flag(parsed) ?? (terminal.Variable(colour.Variable) is not null);

    // An option with its variable. One without the name of a value is a flag.
    private sealed record General(string Option, string Variable, string? ValueName, string Description)
    {
        public Option Create()
        {
            Option option = ValueName is null ? new Option<bool>(Option) : new Option<string?>(Option) { HelpName = ValueName };
            option.Description = $"{Description} Overrides {Variable}.";
            return option;
        }

        public GivenValue? Read(ParseResult parsed, Terminal terminal)
        {
            if (parsed.GetValue<string?>(Option) is { Length: > 0 } value)
            {
                return new(Option, value);
            }

            return terminal.Variable(Variable) is { } variable ? new(Variable, variable) : null;
        }

        public bool? Flag(ParseResult parsed) =>
            parsed.GetResult(Option) is System.CommandLine.Parsing.OptionResult { Implicit: false }
                ? parsed.GetValue<bool>(Option)
                : null;
    }
}
