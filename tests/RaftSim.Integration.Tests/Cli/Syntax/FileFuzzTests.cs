using System.Text;
using System.Text.Json.Nodes;
using RaftSim.Cli;
using RaftSim.Cli.Commands;
using RaftSim.Cli.Commands.Evaluation;
using RaftSim.Cli.Commands.WhatIf;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Simulation;
using RaftSim.Verification.Campaigns;
using RaftSim.WhatIf.Advisor;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Gives mutated files to the commands of the simulator and of autopilot.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class FileFuzzTests
{
    // Each word of a scenario is compared with all keywords, and each suggestion with all choices.
    private static readonly Fuzz _fuzz = new(BytesPerByte: 1_000, FixedBytes: 2 << 20) { ErrorLengthMax = 1_500 };

    private static readonly string[] _scenarios =
    [
        .. WhatIfExamples.Names.Select(static name => SimScenario.Parse(WhatIfExamples.Read(name)).ToString()),
        WhatIfExamples.Read("upgrade-by-new-servers"),
        "seed 7\nswarm\nzones 2\nfaults all\ncalm zones\nplanned 2m\nrequests every 50ms\nrequire commands p99 <= 200ms\n",
        "servers 5\nsettled\nname \"a b\" s2\nzone a s1\nversion 1.2.3\nupgrade-version 2 s1\nreplica s4\ndown s3\n",
        "servers 3\nleader-priority -2 s1\ntiming PruneDelay=5m\n",
    ];

    [Fact]
    public void Any_scenario_is_read_or_refused() => _fuzz.Texts(_scenarios, static text =>
    {
        try
        {
            string written = new ScenarioSource("a.txt", text).Read(cluster: null).ToString();
            Assert.Equal(written, SimScenario.Parse(written).ToString());
            return null;
        }
        catch (WhatIfException e)
        {
            return CommandLine.FormatError(e.Message);
        }
    });

    [Fact]
    public void Any_accepted_scenario_starts()
    {
        IEnumerable<SimScenario> accepted = new Mutator(seed: 1).Texts(_scenarios)
            .Select(static text => SimScenario.TryParse(text, out SimScenario scenario, out _) ? scenario : null)
            .OfType<SimScenario>().DistinctBy(static scenario => scenario.ToString(), StringComparer.Ordinal);
        AssertEach(accepted.Take(25), static scenario => scenario.World().Run(Duration.Milliseconds(1)));
    }

    [Fact]
    [Extended]
    public void Any_results_are_merged_or_refused()
    {
        using TempDirectory directory = new();
        Assert.True(FaultPlan.TryParse("bridge", out FaultPlan faults, out _));

        // A single server has no links for these faults, so the results include failures.
        string[] shards = [.. Enumerable.Range(1, 2).Select(seed =>
        {
            CampaignRecord record = new() { Program = "1", Duration = Duration.Seconds(1), Faults = faults };
            record.Add(SimWorld.Swarm((ulong)seed, 1, faults).Run(record.Duration));
            return JsonNode.Parse(record.ToJson())!.ToJsonString();
        })];
        File.WriteAllText(Path.Combine(directory.Path, "a.json"), shards[0]);
        Terminal terminal = new() { Out = TextWriter.Null, Error = TextWriter.Null, CurrentDirectory = directory.Path };
        (_fuzz with { Count = 1_000 }).Json([shards[1]], text =>
        {
            File.WriteAllBytes(Path.Combine(directory.Path, "b.json"), Encoding.UTF8.GetBytes(text));
            try
            {
                MergeCommand.Create(terminal).Parse(["a.json", "b.json"]).Invoke(new() { EnableDefaultExceptionHandler = false });
                return null;
            }
            catch (UsageException e)
            {
                return CommandLine.FormatError(e.Message);
            }
        });
    }

    [Theory]
    [InlineData("next-state")]
    [InlineData("reconcile")]
    [InlineData("prune-dead-servers")]
    [InlineData("stable-promoter")]
    [InlineData("failure-tolerance")]
    [InlineData("voter-order")]
    [InlineData("is-healthy")]
    public void Any_question_is_answered_or_refused(string table)
    {
        string[] questions = [.. EvaluateCases.Of(table).Select(static one => one.Input.ToJsonString())];
        (_fuzz with { Count = 1_000 }).Json([.. questions.Where(question => Evaluate(table, question) is null)], text =>
            Evaluate(table, text));
    }

    private static string? Evaluate(string table, string text)
    {
        using StringWriter errors = new() { NewLine = "\n" };

        // A file cannot hold half of a surrogate pair.
        string read = Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text));
        Terminal terminal = new() { In = new StringReader(read), Out = TextWriter.Null, Error = errors, CurrentDirectory = "" };
        Task<int> run = EvaluationRun.RunAsync(table, null, terminal);
        Assert.True(run.IsCompleted);
        return run.GetAwaiter().GetResult() == 0 ? null : CommandLine.FormatError(errors.ToString().Split('\n')[0]);
    }
}
