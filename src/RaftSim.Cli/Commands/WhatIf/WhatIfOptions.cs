using System.CommandLine;
using System.CommandLine.Completions;
using RaftSim.Cli.Api;
using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Advisor;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>The argument and the options of <c>raftsim what-if</c>. src/RaftSim.WhatIf/WHAT_IF.md explains them.</summary>
internal static class WhatIfOptions
{
    public static Argument<string?> ScenarioSource { get; } = new("question")
    {
        Description = "A scenario file, or the name of an example. src/RaftSim.WhatIf/WHAT_IF.md describes the language.",
        HelpName = "FILE|NAME",
        Arity = ArgumentArity.ZeroOrOne,
        CompletionSources = { static _ => WhatIfExamples.Names.Select(static name => new CompletionItem(name)) },
    };

    public static Option<bool> List { get; } = Flag("--list", "Lists the examples.");

    public static Option<string?> From { get; } = Value(OptionNames.From, "URL",
        "Simulates a copy of a running RaftSim or Nomad cluster, which it reads from the HTTP address of any server and does "
            + "not change. Without a scenario, runs the check-up.");

    public static Option<bool> CheckUp { get; } = Flag(OptionNames.CheckUp,
        "Runs the standard scenarios, and prints a table of verdicts and a runbook. The exit code is 1 if the cluster fails one "
            + "that it should survive.");

    public static Option<string?> Product { get; } = Choice("--product", "NAME",
        "The product to simulate: raftsim, nomad or nomad-enterprise. Default: that of --from, or raftsim.", Products.Keywords);

    public static Option<string?> Servers { get; } = Value(OptionNames.Servers, "N", "How many servers. Default: 3.");

    public static Option<string?> MoreServers { get; } = Value(
        OptionNames.MoreServers, "N", "Starts with N more servers than the file or the running cluster has.");

    public static Option<string?> Zones { get; } = Value(
        OptionNames.Zones, "N", "How many redundancy zones the servers are spread over. Default: none.");

    public static Option<string[]> Timing { get; } = new(OptionNames.Timing)
    {
        Description = "A timing setting of every server; can be repeated. RaftSim: ElectionTimeout, HeartbeatInterval, "
            + "FailureTimeout, AutopilotStateInterval, AutopilotReconcileInterval, PruneDelay. "
            + "Nomad: raft_multiplier, leave_on_terminate, "
            + "retry_join (servers in order, such as s0,s1,s2), retry_interval.",
        HelpName = "NAME=VALUE",
    };

    public static Option<string?> Stop { get; } = Value("--stop", "WHO",
        "The servers that get SIGTERM at 10s: a number of randomly chosen servers, leader, any-zone, or names separated by "
            + "commas; with --from also ids and addresses. Default: 1, if nothing else happens.");

    public static Option<string?> Kill { get; } = Value(OptionNames.Kill, "WHO", "The servers that die at 10s, as by SIGKILL.");

    public static Option<string?> Isolate { get; } = Value(
        OptionNames.Isolate, "WHO", "The servers that are partitioned from the others at 10s.");

    public static Option<string?> Delay { get; } = Value("--delay", "[WHO=]TIME",
        "Delays every message to and from these servers from 10s on, as in follower=150ms. Without WHO, all messages.");

    public static Option<string?> RestartAfter { get; } = Value(
        "--restart-after", "TIME", "The time after which the stopped, killed and isolated servers return.");

    public static Option<string?> Upgrade { get; } = Value("--upgrade", "WHO",
        "The servers that are upgraded in place one after the other, starting at 10s.");

    public static Option<string?> Add { get; } = Value("--add", "N", "How many new servers join at 20s.");

    public static Option<string?> Rolling { get; } = Choice(OptionNames.Rolling, "reboot|replace",
        "Reboots or replaces all servers one after the other, starting at 10s.", [RollingPlan.Reboot, RollingPlan.Replace]);

    public static Option<string?> NewVersion { get; } = Value(OptionNames.NewVersion, "VERSION",
        "The version of upgraded servers, by default a newer one, and of new servers, by default the old one.");

    public static Option<string?> Spacing { get; } = Value(OptionNames.Spacing, "TIME",
        "Postpones each step that takes servers down until this time after the previous step.");

    public static Option<bool> OneAtATime { get; } = Flag(OptionNames.OneAtATime,
        "With --spacing: turns a step that stops several servers into one step for each.");

    public static Option<bool> RemoveDead { get; } = Flag(OptionNames.RemoveDead,
        "The operator removes the servers that are down before each step that takes more down.");

    public static Option<string?> Length { get; } = Value(
        "--duration", "TIME",
        "How long each run lasts. Default: 60s, 3m for Nomad, or longer if autopilot needs it after the last step.");

    public static Option<string?> Seeds { get; } = Value(OptionNames.Seeds, "A..B",
        $"The seeds to run. Default: {SeedList.ScenarioDefault}, and {SeedList.CheckUpDefault} in a check-up.");

    public static Option<string?> Seed { get; } = Value(
        OptionNames.Seed, "N", "Runs only this seed, and prints all its events.");

    public static Option<bool> NoAdvice { get; } = Flag(
        OptionNames.NoAdvice, "Searches for no recovery, no remedies and no runbook.");

    public static Option<bool> Json { get; } = Flag("--json", "Prints one JSON object.");

    public static Option<string?> Html { get; } = Value("--html", "FILE",
        "Writes the result as an HTML page, with a chart of the worst run.");

    public static Option<string?> Save { get; } = Value(
        "--save", "FILE", "Writes the scenario to a file, with the cluster of --from, so that it can be edited and run again.");

    /// <summary>The options that add events to the scenario.</summary>
    public static IReadOnlyList<Option> Events => [Stop, Kill, Isolate, Delay, Upgrade, Add, Rolling];

    /// <summary>All options except those for access to a cluster, in the order of the help.</summary>
    public static IReadOnlyList<Option> All =>
    [
        List, From, CheckUp, Product, Servers, MoreServers, Zones, Timing, .. Events, RestartAfter, NewVersion, Spacing,
        OneAtATime, RemoveDead, Length, Seeds, Seed, NoAdvice, Json, Html, Save,
        .. AutopilotConfigCommands.Options.Select(static setting => setting.Option),
    ];

    private static Option<bool> Flag(string name, string description) => ApiOptions.Flag(name.TrimStart('-'), description);

    private static Option<string?> Value(string name, string helpName, string description) =>
        ApiOptions.Value(name.TrimStart('-'), helpName, description);

    private static Option<string?> Choice(string name, string helpName, string description, IReadOnlyList<string> choices)
    {
        Option<string?> option = Value(name, helpName, description);
        option.CompletionSources.Add([.. choices]);
        return option;
    }
}
