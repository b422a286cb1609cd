using System.Text;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>A restore of another cluster's state raises indexes and session ids to the leader's wall clock.</summary>
public sealed class RaisedIndexScriptTests : FormedClusterTests
{
    // 2023-11-14 in microseconds, shortly before the servers' date.
    private const ulong ClockMin = 1_700_000_000_000_000;

    // An archive with a longer log is from another cluster, although it lists the same servers.
    private const ulong LongerLog = 1_000;

    [Theory]
    [Seeds]
    public void Indexes_and_session_ids_continue_above_the_clock(ulong seed)
    {
        Form(seed);

        Assert.IsType<CommandReply>(Restore(LongerLog));

        Assert.InRange(NextIndex(), ClockMin, 2 * ClockMin);
        Assert.InRange(NextSession(), ClockMin, 2 * ClockMin);
    }

    [Theory]
    [Seeds]
    public void The_own_state_raises_nothing(ulong seed)
    {
        Form(seed);

        Assert.IsType<CommandReply>(Restore(savedIndex: 2));

        Assert.False(World.Node(Leader).State.HasRaisedIndexes);
        Assert.InRange(NextIndex(), 1UL, LongerLog);
    }

    [Theory]
    [Seeds]
    public void A_later_archive_has_no_floor(ulong seed)
    {
        Form(seed);
        Restore(LongerLog);

        ReadOnlyMemory<byte> saved = Cluster.Ask<SavedPartReply>(Leader, new SaveSnapshotRequest(Stale: false)).Content;

        SnapshotManifest manifest = SnapshotMap.Decode(saved.Slice(sizeof(int), BitConverter.ToInt32(saved.Span)));
        Assert.Equal((LogIndex.Zero, true), (manifest.IndexFloor, manifest.RestoreIndexOffset > ClockMin));
    }

    [Theory]
    [Seeds]
    public void A_leader_with_an_impossible_date_refuses_until_it_is_set(ulong seed)
    {
        Form(seed);
        Duration decades = Duration.Seconds(50L * 365 * 86_400);
        World.Parts.Clocks.JumpWallClock(Leader, decades * -1);

        DiscoveryCluster.RequireError(Restore(LongerLog), "set the correct date");

        World.Parts.Clocks.JumpWallClock(Leader, decades);
        Assert.IsType<CommandReply>(Restore(LongerLog));
    }

    [Theory]
    [Seeds]
    public void An_archive_that_is_ahead_of_the_clock_is_restored_with_a_warning(ulong seed)
    {
        Form(seed);
        Cluster.Expect(ReasonCode.None);

        Assert.IsType<CommandReply>(Restore(2 * ClockMin));

        Assert.True(NextIndex() > (2 * ClockMin) + 1_000_000_000);
        Assert.Contains(
            World.ServerEvents, static one => one.Code is { Action: EventAction.RestoreState, Phase: EventPhase.Refused });
    }

    private ServerReply Restore(ulong savedIndex)
    {
        SavedPartReply saved = Cluster.Ask<SavedPartReply>(Leader, new SaveSnapshotRequest(Stale: false));
        RestoreSnapshotRequest begin = new(new(RestoreVerb.Begin), Encoding.UTF8.GetBytes(saved.StateMachine));
        LogIndex id = Cluster.Ask<CommandReply>(Leader, begin).Index;
        Cluster.Ask<CommandReply>(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Write, id), saved.Content));
        Cluster.Ask<CommandReply>(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Verify, id, 1)));
        RestoreSnapshotRequest commit = new(new(RestoreVerb.Commit, id, 1) { SavedIndex = new(savedIndex) });
        return Cluster.ReplyTo(World.Request(Leader, commit), Cluster.Interval);
    }

    private ulong NextIndex() => Cluster.Ask<CommandReply>(Asked, ScriptedCluster.Note("after")).Index.Value;

    private ulong NextSession() => Cluster.Ask<SessionReply>(Asked, new OpenSessionRequest(Duration.Seconds(60))).Session.Value;
}
