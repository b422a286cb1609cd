using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.Tests.Checkers;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests when a leader's job runs, and the checker of that.</summary>
public sealed class LeaderJobTests
{
    private static readonly Duration _soon = Duration.Seconds(10);

    [Fact]
    public void Jobs_keep_their_invariants_under_all_faults()
    {
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(4, 400)))
        {
            SimulationResult result = SimWorld.Swarm(seed, options => options with { LeaderJob = BitConverter.GetBytes })
                .Run(Duration.Seconds(30));
            result.RequireSuccess();
            Assert.True(seed > 4 || result.Judged["leader-jobs"]);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_job_ends_when_its_leader_is_cut_off(bool hasLeases)
    {
        (SimWorld world, int leader, ulong number) = Running(hasLeases);
        world.Isolate(leader);
        Assert.True(world.RunUntil(() => world.Parts.Jobs!.FencingTokenOf(leader) is null, Duration.Milliseconds(820)));
        Assert.True(NextNumber(world, other => other != leader) > number);
    }

    // A pause that is too short for an election still ends the job, and the next run in that term has a new fencing token.
    [Fact]
    public void A_short_pause_ends_the_job_but_not_the_term()
    {
        (SimWorld world, int leader, ulong number) = Running();
        Term term = world.Status(leader).Term;
        world.Pause(leader, Duration.Milliseconds(850));
        Assert.True(world.RunUntil(() => world.Parts.Jobs!.FencingTokenOf(leader) is null, Duration.Milliseconds(851)));
        Assert.True(NextNumber(world, server => server == leader) > number);
        Assert.Equal(term, world.Status(leader).Term);
    }

    [Fact]
    public void A_job_outlasts_a_follower()
    {
        (SimWorld world, int leader, ulong number) = Running();
        world.Isolate((leader + 1) % 3);
        Assert.False(world.RunUntil(() => world.Parts.Jobs!.FencingTokenOf(leader) != number, Duration.Seconds(5)));
    }

    // The command of a paused job is applied after those of its successor, so a state machine has to check the fencing token.
    [Fact]
    public void A_paused_job_acts_after_its_successor()
    {
        (SimWorld world, int leader, ulong number) = Running();
        world.Pause(leader, Duration.Seconds(4));
        ulong next = NextNumber(world, other => other != leader);
        world.RunFor(Duration.Seconds(6));
        IEnumerable<ulong> applied = world.Requests.Where(static request => request.Reply is CommandReply)
            .OrderBy(static request => ((CommandReply)request.Reply!).Index)
            .Select(static request => BitConverter.ToUInt64(((ProposeRequest)request.Request).Payload.Span));
        Assert.Contains(number, applied.SkipWhile(one => one != next));
    }

    // A run fails if no job starts after the faults, here because a state machine never catches up.
    [Fact]
    public void A_job_that_never_starts_is_found()
    {
        SimWorld world = new(1, 3, new() { LeaderJob = _ => [], ApplyMean = Duration.Seconds(86_400) });
        world.Propose(0, new byte[1]);
        SimulationFailedException failure =
            Assert.Throws<SimulationFailedException>(() => LeaderJobCheck.Require(world.Parts, world.Parts.Jobs!));
        Assert.Contains("no leader runs its job", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("follows", "does not lead")]
    [InlineData("transfers", "transfers its leadership")]
    [InlineData("stops", "or stops")]
    [InlineData("expired", "over or too long")]
    [InlineData("endless", "over or too long")]
    [InlineData("foreign", "not the index of a committed entry of its term")]
    [InlineData("behind", "has not applied index 1")]
    [InlineData("lower", "a job of term 1 had 102")]
    [InlineData("outlasts", "the job of term 2 began")]
    [InlineData("restored", "a state was restored since")]
    public void A_forged_job_is_found(string fault, string text)
    {
        Forge server = new(0);
        CommitHistory history = new();
        history.Record(server.Commit(new UserCommand(new byte[1]) { Id = default, Time = default }));
        history.Record(server.Commit(new TickCommand { Id = default, Time = default }));
        history.Record(server.Say(append: [Forge.Entry(3, 2)], commit: 3));
        RaftStatus leads = server.Say(term: 1, role: RaftRole.Leader).Now with { HandedOut = new(3) };
        Duration second = Duration.Seconds(1);
        JobObservation good =
            new(0, 102, leads) { Entry = new(2), Applied = new(2), Remaining = second, ElectionTimeout = second };
        JobObservation next = good with { Server = 1, FencingToken = 103, Entry = new(3), Status = leads with { Term = new(2) } };
        LeaderJobs checker = new(history);
        if (fault is not "behind")
        {
            checker.CheckRunning(good, second);
        }

        if (fault is "outlasts")
        {
            checker.CheckRunning(next, second);
        }
        else if (fault is "restored")
        {
            Restore(history.Restores, 3);
        }

        Assert.Contains(text, Forge.Caught(checker, () => checker.CheckRunning(Forged(), second * 2)), StringComparison.Ordinal);

        JobObservation Forged() => fault switch
        {
            "follows" => good with { Status = leads with { Role = RaftRole.Follower } },
            "transfers" => good with { Status = leads with { TransferTarget = new("other") } },
            "stops" => good with { IsStopping = true },
            "expired" => good with { Remaining = Duration.Zero },
            "endless" => good with { Remaining = second * 2 },
            "foreign" => good with { Entry = new(3) },
            "behind" => good with { Applied = LogIndex.Zero },
            "lower" => next with { FencingToken = 3 },
            _ => good,
        };
    }

    private static void Restore(RestoreHistory restores, ulong index)
    {
        LogEntry entry = Forge.Entry(index, 1);
        Follow(RestoreVerb.Begin, 0, []);
        SnapshotManifest manifest = new ReplicatedState().CaptureManifest(default, default, null);
        Follow(RestoreVerb.Write, 0, RaftSim.Storage.SnapshotPrefix.Of(Wire.SnapshotMap.Encode(manifest)));
        Follow(RestoreVerb.Commit, 1, []);

        void Follow(RestoreVerb verb, ulong part, byte[] bytes) =>
            restores.Replay(entry, new RestoreCommand(new(verb, entry.Index, part), bytes) { Id = default, Time = default });
    }

    private static (SimWorld World, int Leader, ulong Number) Running(bool hasLeases = false)
    {
        SimWorld world = new(1, 3, new()
        {
            LeaderJob = BitConverter.GetBytes,
            Configure = (_, options) => options with { ReadLease = hasLeases },
        });
        ulong number = NextNumber(world, _ => true);
        world.RunFor(Duration.Seconds(1));
        return (world, world.Leader!.Value, number);
    }

    private static ulong NextNumber(SimWorld world, Func<int, bool> isAmong)
    {
        Assert.True(world.RunUntil(() => Number() is not null, _soon));
        return Number()!.Value;

        ulong? Number() => Enumerable.Range(0, 3).Where(isAmong).Max(world.Parts.Jobs!.FencingTokenOf);
    }
}
