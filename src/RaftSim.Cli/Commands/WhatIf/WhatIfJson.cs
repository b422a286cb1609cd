using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Advisor;
using RaftSim.WhatIf.Reports;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Serializes results as one JSON object. src/RaftSim.WhatIf/WHAT_IF.md lists the fields.</summary>
internal static class WhatIfJson
{
    private static readonly JsonSerializerOptions _indented = new() { WriteIndented = true, NewLine = "\n" };

    /// <summary>Serializes the result of one scenario.</summary>
    public static string Of(WhatIfInput input, WhatIfOutcome outcome) =>
        Encode(outcome, CommonFields(input, outcome.WhatIf)).ToJsonString(_indented);

    /// <summary>Serializes the result of a check-up.</summary>
    public static string Of(WhatIfInput input, CheckUp checkUp)
    {
        JsonObject json = CommonFields(input, checkUp.Cluster);
        json["Verdict"] = checkUp.Verdict;
        json["Passed"] = checkUp.Passes;
        json["Partial"] = checkUp.IsPartial;
        json["FailureTolerance"] = checkUp.Tolerance;
        json["Runs"] = checkUp.Runs;
        json["Checks"] = ArrayOf(checkUp.Checks, static check => new JsonObject
        {
            ["Name"] = check.Name,
            ["Question"] = check.Title,
            ["Result"] = check.Result,
            ["Verdict"] = check.Verdict,
            ["Command"] = check.Arguments?.ToCommand(),
            ["Answer"] = check.Outcome is { } outcome ? Encode(outcome, []) : null,
        });
        json["Warnings"] = ArrayOf(checkUp.Warnings);
        json[nameof(Runbook)] = ArrayOf(checkUp.Waits, static wait => new JsonObject
        {
            ["Name"] = wait.Name,
            ["Condition"] = wait.Condition,
            ["Wait"] = wait.RecommendedWait?.ToString(),
            ["Needed"] = wait.MinimumWait?.ToString(),
            ["Text"] = wait.Text,
        });
        return json.ToJsonString(_indented);
    }

    private static JsonObject CommonFields(WhatIfInput input, WhatIfScenario scenario) => new()
    {
        ["Product"] = scenario.Product.Keyword(),
        ["Found"] = ArrayOf(input.Findings),
        ["Assumed"] = ArrayOf(input.Assumptions),
        ["InDoubt"] = ArrayOf(input.Servers.Where(static server => server.IsSuspect).Select(static server => server.Name)),
    };

    private static JsonObject Encode(WhatIfOutcome outcome, JsonObject json)
    {
        WhatIfAnswer result = outcome.Result;
        json["Question"] = outcome.WhatIf.Title;
        json["Grade"] = Grade.LabelOf(outcome.Level);
        json["Headline"] = outcome.Headline;
        json["LowestFailureTolerance"] = result.Grade.LowestTolerance;
        json["Caveat"] = outcome.Caveat;
        json["Verdict"] = result.Verdict;
        json["Survives"] = outcome is { Survives: true, IsUncertain: false };
        json["Runs"] = result.Count;
        json["SurvivedRuns"] = result.SurvivorCount;
        json["BrokenRuns"] = result.UnmetExpectationCount;
        json["PlannedRuns"] = outcome.PlannedRuns;
        json["Partial"] = outcome.IsPartial || outcome.Advice is { IsPartial: true };
        json["WritesStop"] = Encode(result.Outages);
        json["Summary"] = ArrayOf(result.Summary);
        json["Usual"] = Encode(outcome.WhatIf, result, result.Usual);
        json["UsualRuns"] = result.UsualCount;
        json["Worst"] = Encode(outcome.WhatIf, result, result.Worst);
        json["Recovery"] = outcome.Recovery is { } recovery ? Encode(recovery, outcome.ShownRun) : null;
        json["Advice"] = outcome.Advice is { } advice ? Encode(advice) : null;
        return json;
    }

    private static JsonObject Encode(Recovery recovery, RunReport run) => new()
    {
        ["Seed"] = run.Seed,
        ["Steps"] = ArrayOf(recovery.Steps.Select(static step => step.ToString())),
        ["Notes"] = ArrayOf(recovery.Notes),
    };

    private static JsonObject Encode(Advice advice) => new()
    {
        ["Remedies"] = ArrayOf(advice.WorkingRemedies, static remedy => new JsonObject
        {
            ["Text"] = remedy.Text,
            ["Cost"] = remedy.Cost,
            ["Grade"] = remedy.Outcome.Result.Grade.Label,
            ["Verdict"] = remedy.Outcome.Result.Verdict,
            ["Command"] = remedy.Outcome.WhatIf.Arguments.ToCommand(),
        }),
        ["Tried"] = ArrayOf(advice.TriedKinds),
        ["Notes"] = ArrayOf(advice.Notes),
    };

    private static JsonObject Encode(WhatIfScenario scenario, WhatIfAnswer result, RunReport report) => new()
    {
        ["Seed"] = report.Seed,
        ["Replay"] = scenario.Replay(report.Seed).ToCommand(),
        ["Survives"] = report.Survives,
        ["WritesWaited"] = ReportTable.TimeOf(report.Standstill),
        ["Leaderless"] = ReportTable.TimeOf(report.Leaderless),
        ["HealthyFrom"] = report.HealthyFrom is { } from ? ReportTable.TimeOf(from) : null,
        ["Leader"] = report.Leader is int leader ? scenario.Scenario.Cluster.NameOf(leader) : null,
        ["Voters"] = ArrayOf(report.Voters.Select(scenario.Scenario.Cluster.NameOf)),
        ["Broken"] = ArrayOf(report.Broken),
        ["Lines"] = ArrayOf(report.Lines, line => new JsonObject
        {
            ["At"] = ReportTable.TimeOf(line.At),
            ["Range"] = Encode(result.TimesOf(line)),
            ["Health"] = ReportTable.LabelOf(line.Health),
            ["FailureTolerance"] = line.Health == ReportedHealth.NotChecked ? line.RealTolerance : line.FailureTolerance,
            ["Text"] = line.Text,
        }),
    };

    private static JsonObject? Encode(TimeRange? range) => range is not { } times ? null : new()
    {
        ["Min"] = ReportTable.TimeOf(times.Min),
        ["Median"] = ReportTable.TimeOf(times.Median),
        ["Max"] = ReportTable.TimeOf(times.Max),
    };

    private static JsonArray ArrayOf(IEnumerable<string> texts) => ArrayOf(texts, static text => text);

    private static JsonArray ArrayOf<T>(IEnumerable<T> items, Func<T, JsonNode?> encode) => new([.. items.Select(encode)]);
}
