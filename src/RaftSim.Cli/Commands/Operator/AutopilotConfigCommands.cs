using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Client;
using RaftSim.Http.Go;

namespace RaftSim.Cli.Commands;

/// <summary><c>raftsim operator autopilot get-config</c> and <c>set-config</c>. Their output matches Nomad's commands.</summary>
internal static class AutopilotConfigCommands
{
    private const string Path = AutopilotConfiguration.Path;

    // The fields in the order in which they are printed.
    private static readonly Field[] _fields =
    [
        new("CleanupDeadServers", "cleanup-dead-servers", Kind.Flag, "Whether dead servers are removed."),
        new("LastContactThreshold", "last-contact-threshold", Kind.Duration,
            "Maximum time without leader contact before a server is unhealthy."),
        new("MaxTrailingLogs", "max-trailing-logs", Kind.Count, "How many entries a healthy server may be behind."),
        new("MinQuorum", "min-quorum", Kind.Count, "Minimum number of voters that dead server cleanup leaves."),
        new("ServerStabilizationTime", "server-stabilization-time", Kind.Duration,
            "How long a server must be healthy before it is promoted."),
        new("EnableRedundancyZones", "enable-redundancy-zones", Kind.Flag, "Whether each zone has one voter."),
        new("DisableUpgradeMigration", "disable-upgrade-migration", Kind.Flag, "Whether upgrade migration is disabled."),
        new("EnableCustomUpgrades", "enable-custom-upgrades", Kind.Flag, "Whether upgrades use the servers' custom versions."),
    ];

    private static readonly Option<bool> _json = ApiOptions.Flag("json", "Prints the server's response as JSON.");

    /// <summary>An option for each setting, with the name of the setting.</summary>
    public static IEnumerable<(string Name, Option<string?> Option)> Options =>
        _fields.Select(static setting => (setting.Name, setting.Option));

    private enum Kind
    {
        Flag,
        Count,
        Duration,
    }

    /// <summary>Creates <c>get-config</c>.</summary>
    public static Command Get(Terminal terminal)
    {
        Command command = ApiOptions.AddTo(new Command(
            "get-config", "Prints the autopilot settings.\n\n"
                + "Example:\n"
                + "  raftsim operator autopilot get-config -json") { _json });
        command.SetAction((parsed, cancellation) => GetAsync(parsed, terminal, cancellation));
        return command;
    }

    /// <summary>Creates <c>set-config</c>.</summary>
    public static Command Set(Terminal terminal)
    {
        Command command = ApiOptions.AddTo(new Command(
            "set-config", "Changes the autopilot settings that are given, and keeps the others.\n\n"
                + "Example:\n"
                + "  raftsim operator autopilot set-config -cleanup-dead-servers=false -last-contact-threshold=1s"));
        foreach (Field field in _fields)
        {
            command.Add(field.Option);
        }

        command.SetAction((parsed, cancellation) => SetAsync(parsed, terminal, cancellation));
        return command;
    }

    private static async Task<int> GetAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        const string ErrorPrefix = "Error querying Autopilot configuration: ";
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        if (parsed.GetValue(_json))
        {
            terminal.Out.WriteLine(await client.RequestAsync(HttpMethod.Get, Path, null, ErrorPrefix, cancellation));
            return 0;
        }

        JsonNode config = await client.RequestJsonAsync(HttpMethod.Get, Path, null, ErrorPrefix, cancellation);
        foreach (Field field in _fields)
        {
            terminal.Out.WriteOneLine($"{field.Name} = {config[field.Name]}");
        }

        return 0;
    }

    private static async Task<int> SetAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        (Field Field, JsonNode Value)[] changes =
        [
            .. _fields.Where(field => parsed.GetResult(field.Option) is not null)
                .Select(field => (field, field.Read(parsed.GetValue(field.Option) ?? bool.TrueString))),
        ];
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        JsonNode config = await client.RequestJsonAsync(
            HttpMethod.Get, Path, null, "Error querying Autopilot configuration: ", cancellation);
        foreach ((Field field, JsonNode value) in changes)
        {
            config[field.Name] = value;
        }

        JsonNode casResult = await client.RequestJsonAsync(
            HttpMethod.Put, $"{Path}?cas={config["ModifyIndex"]}", config.ToJsonString(),
            "Error setting Autopilot configuration: ", cancellation);
        if (casResult.ToJsonString() is not "true")
        {
            throw UsageException.Verbatim("Configuration could not be atomically updated, please try again");
        }

        terminal.Out.WriteLine("Configuration updated!");
        return 0;
    }

    private sealed record Field(string Name, string OptionName, Kind Kind, string Description)
    {
        // As with Go's flags, a boolean without a value is true.
        public Option<string?> Option { get; } = new("--" + OptionName)
        {
            Description = Description,
            HelpName = Kind switch { Kind.Flag => "true|false", Kind.Count => "N", _ => "TIME" },
            Arity = Kind == Kind.Flag ? ArgumentArity.ZeroOrOne : ArgumentArity.ExactlyOne,
        };

        public JsonNode Read(string text) => Kind switch
        {
            Kind.Flag when Strconv.TryParseBool(text, out bool flag) || bool.TryParse(text, out flag) => flag,
            Kind.Flag => throw Invalid(text, "must be true or false"),
            Kind.Count when ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong count) => count,
            Kind.Count => throw Invalid(text, "must be a whole number"),
            _ when Duration.TryParse(text, out _, out _) => text,
            _ => throw Invalid(text, "must be a duration such as 200ms, 10s or 1m30s"),
        };

        private UsageException Invalid(string text, string rule) => new($"--{OptionName} \"{text}\": {rule}");
    }
}
