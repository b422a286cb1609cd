using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Cli.Advisor;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Stories;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Serializes results as one JSON object. docs/WHAT_IF.md lists the fields.</summary>
internal static class WhatIfJson
{
    private static readonly JsonSerializerOptions _indented = new() { WriteIndented = true, NewLine = "\n" };

    /// <summary>Serializes the result of one scenario.</summary>
    public static string Of(WhatIfSubject subject, WhatIfOutcome outcome) =>
        Encode(outcome, Begin(subject, outcome.Question)).ToJsonString(_indented);

    /// <summary>Serializes the result of a check-up.</summary>
    public static string Of(WhatIfSubject subject, CheckUp checkUp)
    {
        JsonObject json = Begin(subject, checkUp.Cluster);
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
            ["Command"] = check.Arguments?.ToString(),
            ["Answer"] = check.Outcome is { } outcome ? Encode(outcome, []) : null,
        });
        json["Warnings"] = ArrayOf(checkUp.Warnings);
        json[nameof(Runbook)] = ArrayOf(checkUp.Waits, static wait => new JsonObject
        {
            ["Name"] = wait.Name,
            ["Condition"] = wait.Condition,
            ["Wait"] = wait.Advised?.ToString(),
            ["Needed"] = wait.Needed?.ToString(),
            ["Text"] = wait.Text,
        });
        return json.ToJsonString(_indented);
    }

    private static JsonObject Begin(WhatIfSubject subject, AskedQuestion question) => new()
    {
        ["Product"] = question.Product.Word(),
        ["Found"] = ArrayOf(subject.Found),
        ["Assumed"] = ArrayOf(subject.Assumed),
        ["InDoubt"] = ArrayOf(subject.Servers.Where(static server => server.IsInDoubt).Select(static server => server.Name)),
    };

    private static JsonObject Encode(WhatIfOutcome outcome, JsonObject json)
    {
        WhatIfAnswer answer = outcome.Answer;
        json["Question"] = outcome.Question.Title;
        json["Grade"] = Grade.WordOf(outcome.Level);
        json["Headline"] = outcome.Headline;
        json["LowestFailureTolerance"] = answer.Grade.LowestTolerance;
        json["Caveat"] = outcome.Caveat;
        json["Verdict"] = answer.Verdict;
        json["Survives"] = outcome is { Survives: true, IsUncertain: false };
        json["Runs"] = answer.Count;
        json["SurvivedRuns"] = answer.SurvivorCount;
        json["BrokenRuns"] = answer.BrokenCount;
        json["PlannedRuns"] = outcome.Planned;
        json["Partial"] = outcome.IsPartial || outcome.Advice is { IsPartial: true };
        json["WritesStop"] = Encode(answer.Standstills);
        json["Summary"] = ArrayOf(answer.Summary);
        json["Usual"] = Encode(outcome.Question, answer, answer.Usual);
        json["UsualRuns"] = answer.UsualCount;
        json["Worst"] = Encode(outcome.Question, answer, answer.Worst);
        json["Advice"] = outcome.Advice is { } advice ? Encode(advice) : null;
        return json;
    }

    private static JsonObject Encode(Advice advice) => new()
    {
        ["Remedies"] = ArrayOf(advice.Working, static remedy => new JsonObject
        {
            ["Text"] = remedy.Text,
            ["Cost"] = remedy.Cost,
            ["Grade"] = remedy.Outcome.Answer.Grade.Word,
            ["Verdict"] = remedy.Outcome.Answer.Verdict,
            ["Command"] = remedy.Outcome.Question.Arguments.ToString(),
        }),
        ["Tried"] = ArrayOf(advice.Tried),
        ["Notes"] = ArrayOf(advice.Notes),
    };

    private static JsonObject Encode(AskedQuestion question, WhatIfAnswer answer, RunStory story) => new()
    {
        ["Seed"] = story.Seed,
        ["Replay"] = question.Replay(story.Seed).ToString(),
        ["Survives"] = story.Survives,
        ["WritesWaited"] = ShownStory.TimeOf(story.Standstill),
        ["Leaderless"] = ShownStory.TimeOf(story.Leaderless),
        ["HealthyFrom"] = story.HealthyFrom is { } from ? ShownStory.TimeOf(from) : null,
        ["Leader"] = story.Leader is int leader ? question.Scenario.Cluster.NameOf(leader) : null,
        ["Voters"] = ArrayOf(story.Voters.Select(question.Scenario.Cluster.NameOf)),
        ["Broken"] = ArrayOf(story.Broken),
        ["Lines"] = ArrayOf(story.Lines, line => new JsonObject
        {
            ["At"] = ShownStory.TimeOf(line.At),
            ["Range"] = Encode(answer.TimesOf(line)),
            ["Health"] = ShownStory.WordOf(line.Health),
            ["FailureTolerance"] = line.FailureTolerance,
            ["Text"] = line.Text,
        }),
    };

    private static JsonObject? Encode(TimeRange? range) => range is not { } times ? null : new()
    {
        ["Min"] = ShownStory.TimeOf(times.Earliest),
        ["Median"] = ShownStory.TimeOf(times.Median),
        ["Max"] = ShownStory.TimeOf(times.Latest),
    };

    private static JsonArray ArrayOf(IEnumerable<string> texts) => ArrayOf(texts, static text => text);

    private static JsonArray ArrayOf<T>(IEnumerable<T> items, Func<T, JsonNode?> encode) => new([.. items.Select(encode)]);
}
