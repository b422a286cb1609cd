using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Checks what client sessions remember, and that a snapshot replaces all of it.</summary>
public sealed class SessionScriptTests
{
    /// <summary>Opens a session that lasts for some seconds.</summary>
    internal static LogIndex Open(TimedCluster cluster, int seconds = 60) =>
        cluster.Ask<SessionReply>(Leader, new OpenSessionRequest(Duration.Seconds(seconds))).Session;

    internal static ProposeRequest Numbered(LogIndex session, ulong number, ulong oldest, string note = "note") =>
        Note(note) with { Session = new SessionNumber(session, number, oldest) };

    // A session caches 1 MiB of unacknowledged results, and always the newest one.
    [Theory]
    [Seeds]
    public void A_session_gets_large_results(ulong seed)
    {
        TimedCluster cluster = new(seed);
        const string Large = CountingMachine.Large;
        cluster.Form(servers: 1);
        LogIndex session = Open(cluster);

        // Each step has the number of notes in its result; 0 if that was evicted.
        (ulong Number, ulong Oldest, string Note, int Notes)[] steps =
        [
            (1, 1, Large, 1), (2, 2, Large, 2), (3, 2, Large, 3), (2, 2, Large, 2), (5, 4, Large, 4),
            (6, 4, CountingMachine.Huge, 5), (6, 4, Large, 5), (5, 4, Large, 0), (5, 5, Large, 0), (4, 4, Large, 0),
        ];
        foreach ((ulong number, ulong oldest, string note, int notes) in steps)
        {
            ServerReply reply = cluster.Ask<ServerReply>(Leader, Numbered(session, number, oldest, note));
            bool isRight = reply is CommandReply done
                ? CountingMachine.CountIn(done.Result) == notes
                : notes == 0 && reply is ErrorReply { Reason: ReasonCode.NumberForgotten };
            Assert.True(isRight, $"number {number} with {oldest} as the oldest open one gets {reply}");
        }

        cluster.Ask<DoneReply>(Leader, new KeepSessionRequest(session, OldestOpen: 7));
        int bytes = cluster.Save().Content.Length;
        Assert.True(bytes < 1_000, $"all answers of a session are given up, but a saved state has {bytes} bytes");
    }

    // A snapshot replaces all sessions. One session is closed, and one outlives the end that the follower knew.
    [Theory]
    [Seeds]
    public void Sessions_change_while_a_follower_is_away(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with { SnapshotEntries = 4, TrailingEntries = 0 });
        LogIndex closed = Open(cluster);
        LogIndex kept = Open(cluster, seconds: 1);
        cluster.World.RunFor(Soon);
        cluster.Loses = (_, to, _) => to == cluster.Follower;
        cluster.Ask<DoneReply>(Leader, new CloseSessionRequest(closed));
        for (Duration end = cluster.World.Now + Duration.Seconds(3); cluster.World.Now < end; cluster.World.RunFor(Soon))
        {
            cluster.Ask<DoneReply>(Leader, new KeepSessionRequest(kept));
        }

        cluster.Loses = null;
        cluster.Await(() => cluster.MachineOf(cluster.Follower).Restores.Count > 0, Soon, "the follower restores no snapshot");
        cluster.Ask<ErrorReply>(Leader, Numbered(closed, 1, 1));
        cluster.Ask<CommandReply>(Leader, Numbered(kept, 1, 1));
        cluster.RequireNotes(1);
        RequireRestored(cluster, RestoreReason.Leader, cluster.MachineOf(cluster.Follower).Restores[0].Index);
        cluster.World.RunFor(AtOnce);
        LogIndex snapshot = cluster.World.Node(cluster.Follower).Raft!.Status.Snapshot.Index;
        cluster.Restart(cluster.Follower);
        cluster.RequireNotes(1);
        RequireRestored(cluster, RestoreReason.Start, snapshot);
    }

    private static void RequireRestored(TimedCluster cluster, RestoreReason reason, LogIndex index) => Assert.True(
        cluster.MachineOf(cluster.Follower).Restores is [var first, ..] && first == (index, reason),
        $"the state machine is not notified of the restore of index {index}, with the reason {reason}");
}
