using System.CommandLine;
using System.Globalization;
using RaftSim.Cli.Syntax;
using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Advisor;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>
/// The input of a what-if command: a scenario file or example, and a running cluster. Both are read once, then combined with
/// command lines to build scenarios.
/// </summary>
/// <param name="Source">The name of the file or example; empty for none.</param>
/// <param name="Text">Its text.</param>
internal sealed record WhatIfInput(string Source, string Text) : IWhatIfInput
{
    /// <summary>The running cluster; null for none.</summary>
    public SimScenario? Cluster { get; init; }

    /// <summary>The servers of the running cluster.</summary>
    public IReadOnlyList<ReportedServer> Servers { get; init; } = [];

    /// <summary>What the running cluster reported, one sentence per finding.</summary>
    public IReadOnlyList<string> Findings { get; init; } = [];

    /// <summary>Assumptions about what it did not report or what cannot be simulated, one sentence each.</summary>
    public IReadOnlyList<string> Assumptions { get; init; } = [];

    /// <inheritdoc/>
    public bool MayMissRecentFailure { get; init; }

    /// <summary>
    /// The warning about unresponsive or leaving servers, which comes first in every result; empty if there are none.
    /// </summary>
    public IEnumerable<string> SuspectWarning =>
        Suspects.Any() ? [$"In doubt, and treated as down: {string.Join("; ", Suspects)}."] : [];

    private IEnumerable<string> Suspects => new[]
    {
        ClusterFindings.DescribeServers(Servers.Where(static one => one.IsUnresponsive), "does not respond", "do not respond"),
        ClusterFindings.DescribeServers(Servers.Where(static one => one.IsLeaving), "is leaving", "are leaving"),
    }.Where(static part => part.Length > 0);

    /// <summary>The findings and assumptions with their headings. Empty lists are omitted.</summary>
    public IEnumerable<(string Heading, IReadOnlyList<string> Sentences)> Sections =>
        new[] { ("Found", Findings), ("Assumed", Assumptions) }.Where(static list => list.Item2.Count > 0);

    /// <summary>Reads a file or an example, if one is named.</summary>
    public static WhatIfInput Open(string? nameOrPath, Terminal terminal)
    {
        if (nameOrPath is null)
        {
            return new("", "");
        }

        bool isFile = terminal.CurrentDirectory is ""
            ? File.Exists(nameOrPath)
            : OptionFile.WithPath("what-if", nameOrPath, terminal.CurrentDirectory, File.Exists);
        if (isFile)
        {
            return new(nameOrPath, OptionFile.WithPath("what-if", nameOrPath, terminal.CurrentDirectory, InputText.ReadFile));
        }

        if (WhatIfExamples.Names.Contains(nameOrPath, StringComparer.Ordinal))
        {
            return new(nameOrPath, WhatIfExamples.Read(nameOrPath));
        }

        string hint = ParseErrors.Suggest(nameOrPath, WhatIfExamples.Names) is { } match
            ? $"did you mean \"{match}\"?"
            : "--list shows the examples";
        throw new UsageException($"\"{nameOrPath}\": no such file or example; {hint}");
    }

    /// <inheritdoc/>
    public WhatIfScenario BuildScenario(WhatIfArguments arguments)
    {
        ScenarioSource builder = new(Source, Text);
        AddCluster(builder, arguments);
        AddEvents(builder, arguments);
        SimScenario parsed = builder.Read(Cluster);
        WhatIfScenario scenario = new(arguments, builder.Title, parsed, SeedList.Of(arguments));
        if (!builder.HasLength)
        {
            scenario = RunLength.Extend(scenario);
        }

        if (arguments.ValueOf(OptionNames.MoreServers) is { } more)
        {
            scenario = ScaleOut.Apply(scenario, more);
        }

        if (arguments.ValueOf(OptionNames.Rolling) is { } rolling)
        {
            scenario = RollingPlan.Apply(scenario, rolling, TimeOf(arguments, WhatIfOptions.RestartAfter));
        }

        bool isOneAtATime = arguments.Has(OptionNames.OneAtATime);
        if (TimeOf(arguments, WhatIfOptions.Spacing) is { } spacing)
        {
            scenario = Pacing.ApplySpacing(scenario, spacing, isOneAtATime);
        }
        else if (isOneAtATime)
        {
            throw new WhatIfException("--one-at-a-time: needs the time between two servers, such as --spacing 1m");
        }

        return arguments.Has(OptionNames.RemoveDead) ? Pacing.RemoveDeadFirst(scenario) : scenario;
    }

    private static void AddCluster(ScenarioSource builder, WhatIfArguments arguments)
    {
        (Option Option, string Word)[] overrides =
        [
            (WhatIfOptions.Product, "product"), (WhatIfOptions.Servers, "servers"), (WhatIfOptions.Zones, "zones"),
            (WhatIfOptions.Length, "for"),
        ];
        foreach ((Option option, string token) in overrides)
        {
            builder.Add(option.Name, arguments.ValueOf(option.Name), $"{token} {arguments.ValueOf(option.Name)}", token);
        }

        foreach (string setting in arguments.ValuesOf(OptionNames.Timing))
        {
            builder.Add(OptionNames.Timing, setting, $"timing {setting}");
        }

        foreach ((string name, Option<string?> option) in AutopilotConfigCommands.Options)
        {
            builder.Add(option.Name, arguments.ValueOf(option.Name), $"autopilot {name}={arguments.ValueOf(option.Name)}");
        }
    }

    private void AddEvents(ScenarioSource builder, WhatIfArguments arguments)
    {
        Duration start = WhatIfScenario.FirstEventTime;
        string? version = arguments.ValueOf(OptionNames.NewVersion);
        Add(WhatIfOptions.Stop, selector => $"at {start} stop {SelectorOf(selector)}");
        Add(WhatIfOptions.Kill, selector => $"at {start} kill {SelectorOf(selector)}");
        Add(WhatIfOptions.Isolate, selector => $"at {start} isolate {SelectorOf(selector)}");
        Add(WhatIfOptions.Delay, delay =>
        {
            int sign = delay.LastIndexOf('=');
            return sign > 0
                ? $"at {start} delay {SelectorOf(delay[..sign])} {delay[(sign + 1)..]}"
                : $"at {start} delay all {delay}";
        });
        Add(WhatIfOptions.Upgrade, selector => $"at {start} upgrade {SelectorOf(selector)} {version ?? "newer"}");
        Add(WhatIfOptions.Add, count => $"at 20s add {count}{(version is null ? "" : $" version {version}")}");
        if (arguments.ValueOf(OptionNames.Rolling) is not RollingPlan.Reboot
            && TimeOf(arguments, WhatIfOptions.RestartAfter) is { } downtime)
        {
            Add(WhatIfOptions.RestartAfter, _ => $"at {start + downtime} restart all");
            if (arguments.ValueOf(OptionNames.Isolate) is not null)
            {
                Add(WhatIfOptions.RestartAfter, _ => $"at {start + downtime} heal");
            }
        }

        void Add(Option option, Func<string, string> line)
        {
            if (arguments.ValueOf(option.Name) is { } value)
            {
                builder.Add(option.Name, value, line(value));
            }
        }
    }

    private static Duration? TimeOf(WhatIfArguments arguments, Option option) => arguments.ValueOf(option.Name) switch
    {
        null => null,
        var text when Duration.TryParse(text, out Duration time, out _) && time > Duration.Zero && time <= SimWorld.DurationMax =>
            time,
        var text => throw new WhatIfException($"{option.Name} {text}: must be a time above 0, such as 30s"),
    };

    // A number N selects any N servers.
    private string SelectorOf(string selector) =>
        int.TryParse(selector, NumberStyles.None, CultureInfo.InvariantCulture, out int count)
        ? string.Create(CultureInfo.InvariantCulture, $"any {count}")
        : string.Join(' ', selector.Split(',', ' ').Select(NameInScenario));

    private string NameInScenario(string token)
    {
        IEnumerable<ServerLabel> labels = Servers.Select(static one => one.Label);
        ServerLabel? match = ServerResolver.IsReserved(token) ? null : new ServerSelector(token, labels).Server;
        return match is null ? token : Servers.First(server => server.Label == match).Name;
    }
}
