using System.CommandLine;
using System.Globalization;
using RaftSim.Cli.Advisor;
using RaftSim.Cli.Syntax;
using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>
/// The input of a what-if command: a scenario file or example, and a running cluster. Both are read once, then combined with
/// command lines to build scenarios.
/// </summary>
/// <param name="Source">The name of the file or example; empty for none.</param>
/// <param name="Text">Its text.</param>
internal sealed record WhatIfSubject(string Source, string Text)
{
    /// <summary>The time of the first event that an option causes.</summary>
    public static Duration Start { get; } = Duration.Seconds(10);

    /// <summary>The running cluster; null for none.</summary>
    public SimScenario? Cluster { get; init; }

    /// <summary>The servers of the running cluster.</summary>
    public IReadOnlyList<ReportedServer> Servers { get; init; } = [];

    /// <summary>What the running cluster reported, one sentence per finding.</summary>
    public IReadOnlyList<string> Found { get; init; } = [];

    /// <summary>Assumptions about what it did not report or what cannot be simulated, one sentence each.</summary>
    public IReadOnlyList<string> Assumed { get; init; } = [];

    /// <summary>Whether a server that failed just before the import could have gone undetected.</summary>
    public bool MayHideDeath { get; init; }

    /// <summary>
    /// The warning about unresponsive or leaving servers, which comes first in every result; empty if there are none.
    /// </summary>
    public IEnumerable<string> Doubt => new[]
    {
        ClusterFindings.About(Servers.Where(static one => one.IsSilent), "does not respond", "do not respond"),
        ClusterFindings.About(Servers.Where(static one => one.IsLeaving), "is leaving", "are leaving"),
    }.Where(static part => part.Length > 0).ToArray() is [_, ..] parts
        ? [$"In doubt, and treated as down: {string.Join("; ", parts)}."]
        : [];

    /// <summary>The findings and assumptions with their headings. Empty lists are omitted.</summary>
    public IEnumerable<(string Heading, IReadOnlyList<string> Sentences)> Lists =>
        new[] { ("Found", Found), ("Assumed", Assumed) }.Where(static list => list.Item2.Count > 0);

    /// <summary>Reads a file or an example, if one is named.</summary>
    public static WhatIfSubject Open(string? named, Terminal terminal)
    {
        if (named is null)
        {
            return new("", "");
        }

        if (terminal.Folder is "" ? File.Exists(named) : OptionFile.Use("what-if", named, terminal.Folder, File.Exists))
        {
            return new(named, OptionFile.Use("what-if", named, terminal.Folder, File.ReadAllText));
        }

        if (WhatIfExamples.Names.Contains(named, StringComparer.Ordinal))
        {
            return new(named, WhatIfExamples.Read(named));
        }

        string hint = Mistakes.Nearest(named, WhatIfExamples.Names) is { } meant
            ? $"did you mean \"{meant}\"?"
            : "--list shows the examples";
        throw new UsageException($"\"{named}\": no such file or example; {hint}");
    }

    /// <summary>Builds the scenario for a command line. An error names the option or the position in the file.</summary>
    public AskedQuestion Ask(WhatIfArguments arguments)
    {
        WhatIfQuestion lines = new(Source, Text);
        AddCluster(lines, arguments);
        AddEvents(lines, arguments);
        AskedQuestion question = new(arguments, lines.Title, lines.Read(Cluster));
        if (arguments.ValueOf(WhatIfOptions.MoreServers) is { } more)
        {
            question = Enlargement.Apply(question, more);
        }

        if (arguments.ValueOf(WhatIfOptions.Rolling) is { } rolling)
        {
            question = RollingPlan.Apply(question, rolling, TimeOf(arguments, WhatIfOptions.RestartAfter));
        }

        bool isSplit = arguments.Has(WhatIfOptions.OneAtATime);
        if (TimeOf(arguments, WhatIfOptions.Spacing) is { } spacing)
        {
            question = Pacing.Space(question, spacing, isSplit);
        }
        else if (isSplit)
        {
            throw new UsageException("--one-at-a-time: needs the time between two servers, such as --spacing 1m");
        }

        return arguments.Has(WhatIfOptions.RemoveDead) ? Pacing.RemoveDeadFirst(question) : question;
    }

    private static void AddCluster(WhatIfQuestion lines, WhatIfArguments arguments)
    {
        (Option Option, string Word)[] replacing =
        [
            (WhatIfOptions.Product, "product"), (WhatIfOptions.Servers, "servers"), (WhatIfOptions.Zones, "zones"),
            (WhatIfOptions.Length, "for"),
        ];
        foreach ((Option option, string word) in replacing)
        {
            lines.Add(option.Name, arguments.ValueOf(option), $"{word} {arguments.ValueOf(option)}", word);
        }

        foreach (string setting in arguments.ValuesOf(WhatIfOptions.Timing))
        {
            lines.Add(WhatIfOptions.Timing.Name, setting, $"timing {setting}");
        }

        foreach ((string name, Option<string?> option) in AutopilotConfigCommands.Options)
        {
            lines.Add(option.Name, arguments.ValueOf(option), $"autopilot {name}={arguments.ValueOf(option)}");
        }
    }

    private void AddEvents(WhatIfQuestion lines, WhatIfArguments arguments)
    {
        string? version = arguments.ValueOf(WhatIfOptions.NewVersion);
        Add(WhatIfOptions.Stop, who => $"at {Start} stop {Who(who)}");
        Add(WhatIfOptions.Kill, who => $"at {Start} kill {Who(who)}");
        Add(WhatIfOptions.Isolate, who => $"at {Start} isolate {Who(who)}");
        Add(WhatIfOptions.Delay, delay => delay.LastIndexOf('=') is > 0 and int sign
            ? $"at {Start} delay {Who(delay[..sign])} {delay[(sign + 1)..]}"
            : $"at {Start} delay all {delay}");
        Add(WhatIfOptions.Upgrade, who => $"at {Start} upgrade {Who(who)} {version ?? "newer"}");
        Add(WhatIfOptions.Add, count => $"at 20s add {count}{(version is null ? "" : $" version {version}")}");
        if (arguments.ValueOf(WhatIfOptions.Rolling) is not RollingPlan.Reboot
            && TimeOf(arguments, WhatIfOptions.RestartAfter) is { } away)
        {
            Add(WhatIfOptions.RestartAfter, _ => $"at {Start + away} restart all");
            if (arguments.ValueOf(WhatIfOptions.Isolate) is not null)
            {
                Add(WhatIfOptions.RestartAfter, _ => $"at {Start + away} heal");
            }
        }

        void Add(Option option, Func<string, string> line)
        {
            if (arguments.ValueOf(option) is { } value)
            {
                lines.Add(option.Name, value, line(value));
            }
        }
    }

    private static Duration? TimeOf(WhatIfArguments arguments, Option option) => arguments.ValueOf(option) switch
    {
        null => null,
        var text when Duration.TryParse(text, out Duration time, out _) && time > Duration.Zero && time <= SimWorld.DurationMax =>
            time,
        var text => throw new UsageException($"{option.Name} {text}: must be a time above 0, such as 30s"),
    };

    // A number N selects any N servers.
    private string Who(string who) => int.TryParse(who, NumberStyles.None, CultureInfo.InvariantCulture, out int count)
        ? string.Create(CultureInfo.InvariantCulture, $"any {count}")
        : string.Join(' ', who.Split(',', ' ').Select(NameInQuestion));

    private string NameInQuestion(string word) =>
        !ScenarioWho.IsReserved(word) && new ServerChoice(word, Servers.Select(static one => one.Label)).Server is { } meant
            ? Servers.First(server => server.Label == meant).Name
            : word;
}
