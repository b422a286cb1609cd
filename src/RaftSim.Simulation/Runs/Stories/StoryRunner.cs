using System.Runtime.CompilerServices;

namespace RaftSim.Simulation;

/// <summary>Runs a story for many seeds, and reports the first one that fails.</summary>
internal sealed class StoryRunner(Action<SimWorld> story, int servers, SimOptions? options)
{
    private const int HistoryLines = 40;

    /// <summary>Receives what no seed has checked.</summary>
    public Action<string> Warn { get; init; } = static warning => Console.WriteLine($"warning: {warning}");

    /// <inheritdoc cref="SimWorld.RunSeeds"/>
    public SimCampaign Run(int seeds, ulong firstSeed)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(seeds, 1);
        bool isAsync = story.Method.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false);
        Rule.Require(!isAsync, nameof(story), "async", "must be synchronous, or its failure would be lost");
        SimCampaign campaign = new();
        string[]? neverChecked = null;
        for (ulong i = 0; i < (ulong)seeds; i++)
        {
            SimWorld world = new(firstSeed + i, servers, options);
            SimulationResult result =
                Play(world) is { } failure ? throw Report(world, failure, isFirstSeed: i == 0) : world.Result;
            campaign.Add(result);
            IEnumerable<string> subjects = result.Unchecked.Select(SubjectOf);
            neverChecked = [.. (neverChecked ?? result.Unchecked).IntersectBy(subjects, SubjectOf, StringComparer.Ordinal)];
        }

        foreach (string entry in neverChecked!)
        {
            Warn($"no seed of the story has checked {entry}");
        }

        return campaign;
    }

    // Seeds may leave one subject unchecked for different reasons.
    private static string SubjectOf(string entry) => entry.Split(", because ")[0];

    private static Exception? Catch(Action action)
    {
        try
        {
            action();
            return null;
        }
        catch (Exception exception) when (exception is not (OperationCanceledException or OutOfMemoryException))
        {
            return exception;
        }
    }

    // Unless a checker has found a violation, the story's exception counts as one.
    private static SimulationResult ResultOf(SimWorld world, Exception failure) => world.Result with
    {
        Violation = world.Parts.Loop.Violation ?? new("story", world.Now, $"{failure.GetType().Name}: {failure.Message}"),
        ReplayCommand = $"the same call of RunSeeds, with seeds: 1, firstSeed: {world.Seed}"
            + (world.Options.Engine.IsBuiltIn ? "" : $", and Engine = {world.Options.Engine.Code} in its options"),
    };

    private Exception? Play(SimWorld world)
    {
        Exception? failure = null;
        try
        {
            // SimWorld.Run only returns a violation, and the story may have caught one.
            failure = Catch(() => story(world)) ?? Catch(() => world.Result.RequireSuccess())
                ?? Catch(world.Parts.Observer.RequireLogs) ?? Catch(world.Runner.Story.Run);
        }
        finally
        {
            Exception? closing = Catch(world.CloseStateMachines);
            failure ??= closing;
        }

        return failure;
    }

    private SimulationFailedException Report(SimWorld world, Exception failure, bool isFirstSeed)
    {
        SimulationResult result = ResultOf(world, failure);
        List<string> lines =
        [
            .. world.Runner.Story.LostMajority is { } lost
                ? [$"seed {result.Seed}: {lost}, so Raft guarantees nothing", result.Verdict]
                : new[] { $"seed {result.Seed}: {result.Verdict}" },
            .. result.Violation!.Explanation.ReplaceLineEndings("\n").Split('\n').Skip(1),
            $"replay: {result.ReplayCommand}",
            $"clients: {result.Acknowledged} commands acknowledged, longest standstill {result.Times.Standstill.Rounded()}"
                + result.Times.StandstillStart
                + (world.Runner.Driver.HasRunForStory ? "" : "; StartWorkload was not called"),
            .. world.Parts.Servers.Select(static server => $"s{server.Number}: {(server.IsUp ? server.Status.Role : "down")}, "
                + (server.Status.Configuration.IsVoter(server.Status.Self) ? "voter, " : "no vote, ")
                + $"term {server.Status.Term}, last index {server.Status.LastIndex}, id {server.Status.Self}"),
            world.Parts.History.DescribeLatest(HistoryLines),
        ];
        if (!isFirstSeed && options is { Checkers.Count: > 0 })
        {
            lines.Add("the checkers in the options have also seen the earlier seeds: if this seed passes alone, they have shared "
                + "state");
        }

        // A hang would take as long again.
        if (result.Violation.Checker is not UserCodeWatch.CodeReturns && Catch(() => WriteTimeline(world, lines)) is { } error)
        {
            lines.Add($"the timeline could not be written: {error.Message}");
        }

        return new SimulationFailedException(string.Join('\n', lines), result, failure);
    }

    private void WriteTimeline(SimWorld failed, List<string> report)
    {
        SimWorld world = new(failed.Seed, servers, options) { Record = new RunRecord() };
        Exception? failure = Play(world);
        if (failure is null || world.Parts.Tracer.Hash != failed.Parts.Tracer.Hash)
        {
            report.Add($"the seed {(failure is null ? "passed" : "failed differently")} when it ran again for the timeline, "
                + "so the story depends on a clock, random numbers or shared state");
        }

        // The hash tells apart the stories that fail for one seed.
        string path = Path.GetFullPath($"seed-{failed.Seed}-{failed.Parts.Tracer.Hash % 0x1_0000_0000UL:x8}.html");
        using StreamWriter page = new(path);
        world.Record!.Result = failure is null ? null : ResultOf(world, failure);
        world.Record.WriteHtml(page);
        page.Flush();
        report.Add($"timeline: {path}");
    }
}
