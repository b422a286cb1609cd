using System.Buffers;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests saving and restoring the replicated state, step by step, in virtual time.</summary>
public sealed class RestoreTests
{
    [Fact]
    public void A_restore_whose_commit_waits_for_a_silent_follower_is_not_idle()
    {
        Duration timeout = Duration.Seconds(60);
        SimWorld world = new(seed: 1, servers: 3, new()
        {
            Configure = (_, server) => server with { FailureTimeout = timeout, RequestTimeout = timeout * 2 },
        });
        world.StartWorkload();
        world.RunFor(Duration.Seconds(5));
        int leader = world.Leader!.Value;
        SimOperatorClient client = new(world.Parts, leader);
        SavedPartReply saved = client.Send<SavedPartReply>(new SaveSnapshotRequest(Stale: false));
        world.Kill((leader + 1) % 3);
        byte[] machine = Encoding.UTF8.GetBytes(saved.StateMachine);
        LogIndex restore = client.Send<CommandReply>(new RestoreSnapshotRequest(new(RestoreVerb.Begin), machine)).Index;
        client.Send<CommandReply>(new RestoreSnapshotRequest(new(RestoreVerb.Write, restore), saved.Content));
        client.Send<CommandReply>(new RestoreSnapshotRequest(new(RestoreVerb.Verify, restore, 1)));
        Duration requestedAt = world.Now;

        client.Send<CommandReply>(new RestoreSnapshotRequest(new(RestoreVerb.Commit, restore, 1)));

        Assert.True(world.Now - requestedAt > Duration.Seconds(50));
        Assert.Equal(1, world.Restores);
    }

    // If the caller disconnects during a restore, the log can still be compacted later.
    [Fact]
    public void A_restore_without_a_caller_is_dropped_and_snapshots_continue()
    {
        SimWorld world = new(seed: 1, servers: 3, new SimOptions
        {
            Configure = (_, options) => options with { SnapshotEntries = 10 },
        });
        int leader = world.AwaitLeader();
        SavedPartReply saved = world.Ask<SavedPartReply>(leader, new SaveSnapshotRequest(Stale: false));
        LogIndex restore = world.Ask<CommandReply>(leader, new RestoreSnapshotRequest(
            new(RestoreVerb.Begin), Encoding.UTF8.GetBytes(saved.StateMachine))).Index;
        for (int i = 0; i < 30; i++)
        {
            world.Ask<CommandReply>(leader, new ProposeRequest(BitConverter.GetBytes((ulong)i)));
        }

        Assert.True(world.Status(leader).Snapshot.Index <= restore);
        world.RunFor(Duration.Seconds(31));
        world.Ask<CommandReply>(leader, new ProposeRequest(BitConverter.GetBytes(99UL)));
        world.RunFor(Duration.Seconds(1));
        Assert.True(world.Status(leader).Snapshot.Index > restore);
        world.Ask<ErrorReply>(leader, new RestoreSnapshotRequest(new(RestoreVerb.Write, restore), saved.Content));
    }

    [Fact]
    public void A_long_check_does_not_end_a_restore()
    {
        SimWorld world = new(seed: 2);
        int leader = world.AwaitLeader();
        world.Commit(leader, "before");
        LogIndex restore = WriteSavedState(world, leader);
        foreach (SimServer server in world.Servers)
        {
            server.ApplyMean = Duration.Seconds(40);
        }

        SimRequest check = world.Request(leader, new RestoreSnapshotRequest(new(RestoreVerb.Verify, restore, 1)));
        Assert.True(world.RunUntil(() => check.IsOver, Duration.Seconds(100)));
        Assert.IsType<CommandReply>(check.Reply);
    }

    // A follower cannot distinguish a lost last step from a long check. It replies when the leader drops the idle restore.
    [Fact]
    public void A_lost_last_step_is_answered_when_the_restore_is_dropped()
    {
        SimWorld world = new(seed: 3);
        int leader = world.AwaitLeader();
        LogIndex restore = WriteSavedState(world, leader);
        world.Ask<CommandReply>(leader, new RestoreSnapshotRequest(new(RestoreVerb.Verify, restore, 1)));
        world.Network.Rule = (_, _, envelope) =>
            envelope.Message.Body is ForwardedRequest { Request: RestoreSnapshotRequest } ? Verdict.Drop : Verdict.Keep;
        SimRequest last = world.Request(world.Next(leader), new RestoreSnapshotRequest(new(RestoreVerb.Commit, restore, 1)));

        Assert.True(world.RunUntil(() => last.IsOver, Duration.Seconds(35)));
        Assert.Equal(ServerErrorKind.OutcomeUnknown, Assert.IsType<ErrorReply>(last.Reply).Kind);
    }

    [Fact]
    public void A_restore_of_an_earlier_leader_is_refused_as_dropped()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            SimWorld world = new(seed, servers: 3);
            int leader = world.AwaitLeader();
            LogIndex restore = WriteSavedState(world, leader);
            world.Ask<CommandReply>(leader, new RestoreSnapshotRequest(new(RestoreVerb.Verify, restore, 1)));
            world.Kill(leader);
            world.Await(() => world.Leader is not null, "a new leader");

            ErrorReply refusal =
                world.Ask<ErrorReply>(world.Leader!.Value, new RestoreSnapshotRequest(new(RestoreVerb.Commit, restore, 1)));

            Assert.StartsWith("the restore was aborted", refusal.Text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_repeated_check_withdraws_the_earlier_verdict()
    {
        SimWorld world = new(seed: 4, servers: 3, new SimOptions { StateMachine = () => new VerifyOnceMachine() });
        int leader = world.AwaitLeader();
        LogIndex restore = WriteSavedState(world, leader);
        world.Ask<CommandReply>(leader, new RestoreSnapshotRequest(new(RestoreVerb.Verify, restore, 1)));
        world.Ask<ErrorReply>(leader, new RestoreSnapshotRequest(new(RestoreVerb.Verify, restore, 1)));

        ErrorReply refusal = world.Ask<ErrorReply>(leader, new RestoreSnapshotRequest(new(RestoreVerb.Commit, restore, 1)));

        Assert.Contains("checked twice", refusal.Text, StringComparison.Ordinal);
        world.Commit(leader, "after");
    }

    [Fact]
    public void Restores_survive_faults()
    {
        StatesReached reached = default;
        bool IsEnough() =>
            !Repeats.AreFull && reached.Contains(SimState.StateRestored) && reached.Contains(SimState.RestoreDropped);
        for (ulong seed = 1; seed <= 20 && !IsEnough(); seed++)
        {
            reached = reached.Union(SimWorld
                .Swarm(seed, 3, FaultPlan.Of(FaultKind.Restore, FaultKind.Crash, FaultKind.Transfer, FaultKind.Isolate))
                .WithStateCoverage().Run(Duration.Seconds(60)).RequireSuccess().Reached);
        }

        Assert.True(reached.Contains(SimState.StateRestored));
        Assert.True(reached.Contains(SimState.RestoreDropped));
    }

    // Saves the state, begins to restore it, and writes its only part. Returns the name of the restore.
    private static LogIndex WriteSavedState(SimWorld world, int leader)
    {
        SavedPartReply saved = world.Ask<SavedPartReply>(leader, new SaveSnapshotRequest(Stale: false));
        LogIndex restore = world.Ask<CommandReply>(leader, new RestoreSnapshotRequest(
            new(RestoreVerb.Begin), Encoding.UTF8.GetBytes(saved.StateMachine))).Index;
        world.Ask<CommandReply>(leader, new RestoreSnapshotRequest(new(RestoreVerb.Write, restore), saved.Content));
        return restore;
    }

    // Accepts a saved state only at its first check.
    private sealed class VerifyOnceMachine : IStateMachine
    {
        private readonly TallyMachine _inner = new();

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => _inner.Apply(entry, result);

        public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => _inner.Query(query, result);

        public ISnapshotSource? Capture() => _inner.Capture();

        public ISnapshotSink BeginRestore() => new VerifyOnceSink(_inner.BeginRestore());
    }

    private sealed class VerifyOnceSink(ISnapshotSink inner) : ISnapshotSink
    {
        private int _checks;

        public void Write(ReadOnlySpan<byte> bytes) => inner.Write(bytes);

        public void Verify()
        {
            if (++_checks > 1)
            {
                throw new FormatException("checked twice");
            }
        }

        public void Commit() => inner.Commit();

        public void Dispose() => inner.Dispose();
    }
}
