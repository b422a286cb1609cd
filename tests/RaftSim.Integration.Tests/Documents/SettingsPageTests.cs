using System.Xml.Linq;
using Microsoft.Extensions.Logging;
using RaftSim.Cli.Settings;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>
/// Generates docs/reference/SETTINGS.md from <see cref="KnownSettings"/>. RAFTSIM_UPDATE_GOLDEN=1 rewrites the page.
/// </summary>
[Deterministic]
public sealed class SettingsPageTests
{
    private const string Introduction = """
        # Settings

        This page lists all settings of `raftsim server` and `raftsim cluster`, and the C# properties that set them in your own
        program. Each setting has a flag, an environment variable, and a key in the section `RaftSim` of appsettings.json.
        [CLI.md](CLI.md#settings) says which of the three takes precedence, and how to write a duration. The
        [glossary](../guides/CONCEPTS.md#glossary) explains the terms.

        * **C# property.** A property belongs to `RaftServerOptions`, unless the column names another type.
        * **Defaults.** The column has the defaults of the commands. These differ in your own program:
          * `Bind` comes from the server's entry in `Peers`. Without such an entry, it is a free port on 127.0.0.1.
          * `FormationDelay` is 0, which lets the server choose. A server with a data directory and a fixed port then listens for
            three times `AnnounceInterval`. An `Ephemeral` server does so only if it has `Join` and several `Peers`.
        * **Engines.** The [engine](../guides/PRODUCTION.md#engines) `dotnext` does not support every setting. If it refuses a
          setting, the server does not start. If it ignores a setting, the server logs a warning. Neither happens while the
          setting has its default value.
        * **Zero in [autopilot's settings](#autopilot).** A flag with the value 0 selects the default. A C# property with the
          value 0 means zero.

        `SettingsPageTests` generates this page from the declarations of the settings. To change the page, change the code, and
        run that test with `RAFTSIM_UPDATE_GOLDEN=1`.

        """;

    [Fact]
    public void The_page_shows_every_setting_of_both_commands()
    {
        Setting[] settings =
        [
            .. KnownSettings.OfServer.Concat(KnownSettings.OfCluster).DistinctBy(static one => (one.Group, one.Name))
                .OrderBy(static one => Find(KnownSettings.Common, one) is not null),
        ];
        string[] covered = [.. settings.SelectMany(static one => one.LibraryNames).Select(static path => path.Split('.')[0])];
        string[] lines =
        [
            Introduction,
            .. settings.GroupBy(static one => one.Group, StringComparer.Ordinal).SelectMany(Section),
            "## Properties without a flag", "Only a program can set these properties of `RaftServerOptions`.", "",
            "| property | description |", "|---|---|",
            .. typeof(RaftServerOptions).GetProperties().Select(static property => property.Name)
                .Except(covered, StringComparer.Ordinal).Order(StringComparer.Ordinal)
                .Select(static name => $"| `{name}` | {SummaryOf(name)} |"),
        ];

        Golden.Check("docs/reference/SETTINGS.md", string.Join('\n', lines) + "\n");
    }

    private static Setting? Find(IEnumerable<Setting> settings, Setting setting) =>
        settings.FirstOrDefault(one => (one.Group, one.Name) == (setting.Group, setting.Name));

    private static IEnumerable<string> Section(IGrouping<string, Setting> group)
    {
        string[] title = group.Key.TrimEnd(')').Split(" (");
        string commands = (Find(KnownSettings.OfServer, group.First()), Find(KnownSettings.OfCluster, group.First())) switch
        {
            (_, null) => "Only for `raftsim server`",
            (null, _) => "Only for `raftsim cluster`",
            _ => "For both commands",
        };
        return
        [
            $"## {title[0]}", commands + string.Concat(title.Skip(1).Select(static note => $" ({note})")) + ".", "",
            "| flag, variable, key | description | type | default | C# property | engines |", "|---|---|---|---|---|---|",
            .. group.Select(static one => $"| `{one.Option}`<br>`{one.Variable}`<br>`{one.Key}` "
                + $"| {one.Description.Replace("*", "\\*", StringComparison.Ordinal)} | {TypeOf(one)} | {DefaultOf(one)} "
                + $"| {string.Join(", ", one.LibraryNames.Select(static path => $"`{path}`"))} | {EnginesOf(one)} |"),
            "",
        ];
    }

    private static string TypeOf(Setting setting) => setting.IsFlag ? "boolean" : $"`{setting.ValuePlaceholder}`";

    private static string DefaultOf(Setting setting)
    {
        string text = setting.Default switch { null => "required", "" => "none", var value => value };
        return Find(KnownSettings.OfCluster, setting) is { } other && other != setting
            ? $"{text}; `cluster`: {other.Default}"
            : text;
    }

    // Changes the setting, and asks the engine whether it refuses the options or warns about them.
    private static string EnginesOf(Setting setting)
    {
        RaftServerOptions options = new();
        if (setting.BelongsTo(options))
        {
            setting.Property!.SetValue(options, Another(setting.Property.GetValue(options)));
        }

        ListeningLogger log = new();
        using LoggerFactory loggers = new([log.AsProvider()]);
        EngineServices services = new()
        {
            Name = "s1", Address = new("s1:1"), Folder = "", Transport = null!, Clock = null!, Wake = null!, Fail = null!,
            Loggers = loggers,
        };

        // Without an engine, the options of a server in memory limit the size of a segment.
        options.Engine = new DotNextEngine();
        DotNextEngine.WarnAboutIgnoredSettings(options.ToServerOptions(services.Address, default), services);
        return (options.Engine.Problems(options), log.Lines) switch
        {
            ([_, ..], _) => "`builtin`; `dotnext` refuses it",
            (_, [var warning, ..]) => $"`builtin`; `dotnext` ignores it: {warning.Split(": ")[^1]}",
            _ => "both",
        };
    }

    private static object Another(object? value) => value switch
    {
        bool isOn => !isOn,
        int number => number + 1,
        long number => number + 1,
        ulong number => number + 1,
        Duration duration => duration + new Duration(1),
        string text => text + "1",
        _ => throw new NotSupportedException($"Add a case for {value?.GetType()}."),
    };

    // Reads the XML documentation.
    private static string SummaryOf(string property)
    {
        Type type = typeof(RaftServerOptions).GetProperty(property)!.DeclaringType!;
        XElement summary = XDocument.Load(Path.ChangeExtension(type.Assembly.Location, "xml")).Descendants("member")
            .Single(member => member.Attribute("name")!.Value.Equals($"P:{type.FullName}.{property}", StringComparison.Ordinal))
            .Element("summary")!;
        string text = string.Concat(summary.Nodes().Select(static node => node switch
        {
            XElement { IsEmpty: true } reference => $"`{reference.FirstAttribute!.Value.Split('.')[^1]}`",
            XElement code => $"`{code.Value}`",
            _ => ((XText)node).Value,
        }));
        return string.Join(' ', text.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries));
    }
}
