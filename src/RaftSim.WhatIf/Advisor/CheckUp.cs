using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Reports;

namespace RaftSim.WhatIf.Advisor;

/// <summary>The results of the standard failure scenarios for one cluster.</summary>
/// <param name="Cluster">The base scenario, without any steps.</param>
/// <param name="Tolerance">The failure tolerance that the cluster reports when the scenarios begin.</param>
/// <param name="Checks">The scenarios, in the order of the table.</param>
/// <param name="IsPartial">Whether it was interrupted.</param>
internal sealed record CheckUp(WhatIfScenario Cluster, int Tolerance, IReadOnlyList<Check> Checks, bool IsPartial)
{
    /// <summary>The titles of the table's columns.</summary>
    public static string[] Titles => ["Scenario", "Result", "Verdict", "Writes stop"];

    /// <summary>The runbook; empty if it was not searched for.</summary>
    public IReadOnlyList<RunbookWait> Waits { get; init; } = [];

    /// <summary>Warnings about useless or dangerous settings.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>The titled sections after the table.</summary>
    public IEnumerable<(string Heading, IReadOnlyList<string> Sentences)> Sections => new (string, IReadOnlyList<string>)[]
    {
        ("Uncertain", [.. Checks.Where(static one => one.Outcome?.Caveat is not null)
            .Select(static one => $"{one.Title}: {one.Outcome!.Caveat}")]),
        ("Warnings", Warnings),
        ($"Runbook; the estimates are for servers that start within {TimingJitter.StartDelayMax}",
            [.. Waits.Select(static wait => wait.Text)]),
    }.Where(static list => list.Item2.Count > 0);

    /// <summary>A note on how the table's rolling plans were paced.</summary>
    public static string PacingNote => "The rolling plans let autopilot finish each step, as the runbook does.";

    /// <summary>The number of runs of each scenario.</summary>
    public int Runs => Cluster.Seeds.Length;

    /// <summary>The scenarios that the cluster should have passed, and did not.</summary>
    public IReadOnlyList<Check> Failures => [.. Checks.Where(static check => check.Result is Check.Failed)];

    /// <summary>Whether all scenarios were run, and none has failed.</summary>
    public bool Passes => !IsPartial && Failures.Count == 0;

    /// <summary>A one-line description of the check-up.</summary>
    public string Title => $"Check-up of {Cluster.InitialSize} {Cluster.Product.Title()} "
        + $"{(Cluster.InitialSize == 1 ? "server" : "servers")} with a failure tolerance of {Tolerance}, "
        + $"{(Runs == 1 ? "1 run" : $"{Runs} runs")} for each scenario";

    /// <summary>The line that describes the customizations from the file and the options; empty if there are none.</summary>
    public IEnumerable<string> Customizations => Cluster.Title.Length > 0 ? [$"With: {Cluster.Title}"] : [];

    /// <summary>A one-line summary of the result.</summary>
    public string Verdict => (IsPartial ? "Partial check-up: it was interrupted. " : "") + (Failures.Count, IsPartial) switch
    {
        (0, false) when Checks.Any(static check => check.Outcome is { IsUncertain: true }) =>
            "The cluster passes only if all its servers are up. Its health report does not show that: try again.",
        (0, false) => "The cluster passes: it survives everything that it should.",
        (0, true) => "No scenario has failed so far.",
        _ => $"The cluster fails {Failures.Count} of {Checks.Count(static check => check.Outcome is not null)} scenarios.",
    };

    /// <summary>Runs the scenarios, their recoveries and remedies, and the search for a runbook.</summary>
    public static CheckUp Run(IWhatIfInput input, WhatIfScenario cluster, IWhatIfRunner runner)
    {
        ulong[] seed = cluster.Seeds[..1];
        RunReport[] idleRuns =
            runner.Run(_ => cluster.Scenario with { Duration = WhatIfScenario.FirstEventTime }, seed, "tolerance");
        if (idleRuns is not [RunReport idle])
        {
            throw new WhatIfException("interrupted before the first scenario");
        }

        int tolerance = Math.Min(idle.Lines[^1].FailureTolerance, idle.After.Tolerance);
        Check[] checks = [.. Plan(cluster, tolerance, idle.Voters.Count)];

        // Every scenario is parsed before the first one runs, so that errors are reported immediately.
        WhatIfScenario?[] scenarios =
            Array.ConvertAll(checks, check => check.Arguments is { } arguments ? input.BuildScenario(arguments) : null);
        bool hasRunbook = !cluster.Arguments.Has(OptionNames.NoAdvice);
        runner.StepCount = scenarios.Count(static whatIf => whatIf is not null) + (hasRunbook ? Runbook.StepCount : 0);
        checks = [.. checks.Zip(scenarios, (check, whatIf) => whatIf is null ? check : RunCheck(check, whatIf))];
        checks = Array.ConvertAll(checks, check =>
            check.Outcome is { Survives: false } lost ? check with { Outcome = lost.WithRecovery(runner) } : check);
        checks = Array.ConvertAll(checks, check =>
            check.Result is Check.Failed ? check with { Outcome = check.Outcome!.WithAdvice(input, runner) } : check);
        RunbookWait[] waits = hasRunbook ? new Runbook(cluster, tolerance, runner).Search() : [];
        return new(cluster, tolerance, checks, runner.IsInterrupted)
        {
            Waits = waits,
            Warnings = [.. RiskySettings.Of(cluster, idle.Voters.Count)],
        };

        Check RunCheck(Check check, WhatIfScenario whatIf)
        {
            runner.BeginStep();
            whatIf = whatIf with { IsSymmetric = whatIf.Arguments.ValueOf(OptionNames.Rolling) is null };
            return check with { Outcome = WhatIfOutcome.Of(input, whatIf, runner, check.Title) };
        }
    }

    private static IEnumerable<Check> Plan(WhatIfScenario cluster, int tolerance, int voters)
    {
        WhatIfArguments baseArgs = cluster.Arguments;
        yield return Kill("leader", "The leader dies", ServerResolver.Leader);
        yield return tolerance == 0
            ? new("tolerance", "As many as the tolerance die") { SkipReason = "the tolerance is 0" }
            : Kill("tolerance", $"{VotersDie(tolerance)}, as many as the tolerance", $"any {tolerance} voters");
        yield return Kill("one-more", $"{VotersDie(tolerance + 1)}, one more than the tolerance", $"any {tolerance + 1} voters")
            with { MayBeLost = true };

        Check noZones = new("zone", "A zone is lost") { SkipReason = "no server has a zone" };
        foreach (Check check in cluster.Zones.Select(zone => Kill("zone", $"Zone {zone} is lost", zone)).DefaultIfEmpty(noZones))
        {
            yield return check;
        }

        yield return Roll("rolling-reboot", "Rolling reboot", RollingPlan.Reboot);
        yield return Roll("replace-all", "Replace all servers", RollingPlan.Replace);
        yield return voters < 2
            ? new("partition", "A partition") { SkipReason = "there is only one voter" }
            : new("partition", $"A partition isolates {voters / 2} of {voters} voters")
            {
                Arguments = baseArgs.With(OptionNames.Isolate, $"any {voters / 2} voters"),
                MayBeLost = voters / 2 > tolerance,
            };

        Check Roll(string name, string title, string plan) =>
            new(name, title) { Arguments = baseArgs.With(OptionNames.Rolling, plan) };

        Check Kill(string name, string title, string selector) =>
            new(name, title) { Arguments = baseArgs.With(OptionNames.Kill, selector) };

        static string VotersDie(int count) => count == 1 ? "1 voter dies" : $"{count} voters die";
    }
}
