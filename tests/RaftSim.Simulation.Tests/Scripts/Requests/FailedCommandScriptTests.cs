using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Follows each rule of docs/internals/FAILED_COMMANDS.md.</summary>
public sealed class FailedCommandScriptTests
{
    private static readonly Duration _patience = Duration.Seconds(3);

    private static ProposeRequest Overflow => Note(CountingMachine.Overflow);

    // The state comes back from a snapshot or from the initial state, and the log from memory or from the disk.
    [Theory]
    [Seeds]
    public void An_exception_fails_only_its_command(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        int notes = cluster.Random.Within(0, 40);
        for (int i = 0; i < notes; i++)
        {
            cluster.Write(new('x', 200));
        }

        LogIndex session = cluster.Ask<SessionReply>(Leader, new OpenSessionRequest(Duration.Seconds(60))).Session;
        ProposeRequest command = Overflow with { Session = new SessionNumber(session, 1, 1) };
        Array.ForEach(cluster.Servers, server => cluster.World.At(server).ApplyMean = Hop * 2);
        SimRequest failed = cluster.Send(cluster.Follower, command);
        SimRequest next = cluster.Send(cluster.Follower, Note("note"));
        List<SimRequest> queries = [];
        while (!failed.IsOver && queries.Count < 3_000)
        {
            queries.AddRange(cluster.Servers.Select(server => cluster.Send(server, Count with { Stale = true })));
            cluster.World.RunFor(Hop / 2);
        }

        RequireFailure(cluster, failed);
        Assert.Equal(notes + 1, CountingMachine.CountIn(cluster.ReplyTo<CommandReply>(next, Soon).Result));
        AssertEach(queries, query => Assert.InRange(
            CountingMachine.CountIn(cluster.ReplyTo<QueryReply>(query, Soon).Result), notes - 1, notes + 1));
        LogIndex last = cluster.World.Status(Leader).LastIndex;
        RequireFailure(cluster, cluster.Send(cluster.Other, command));
        Assert.Equal(last.Next, cluster.World.Status(Leader).LastIndex);
        cluster.RequireNotes(notes + 1);
        AssertEach(cluster.Servers, server => Assert.Equal(RestoreReason.Undo, cluster.MachineOf(server).Restores[^1].Reason));
    }

    [Theory]
    [Seeds]
    public void The_log_asks_to_start_a_missing_server_only_if_it_is_silent(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        cluster.Stall(cluster.Other);
        cluster.Send(Leader, Overflow);

        cluster.Forbid(AsksToStart, cluster.Options.FailureTimeout * 2, "the log asks to start a server that runs");
        cluster.World.Kill(cluster.Other);
        cluster.Await(AsksToStart, cluster.Options.FailureTimeout * 2, "the log does not name the stopped server");

        bool AsksToStart() => cluster.Servers.SelectMany(cluster.EventsOf)
            .Any(raised => raised.Text.Contains($"start s{cluster.Other}", StringComparison.Ordinal));
    }

    [Theory]
    [Seeds]
    public void Keys_survive_a_rebuild_and_keep_the_failure(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        ProposeRequest good = Note("good") with { Key = new("good") };
        ProposeRequest bad = Overflow with { Key = new("bad") };
        cluster.ReplyTo<CommandReply>(cluster.Send(Leader, good), _patience);
        RequireFailure(cluster, cluster.Send(cluster.Follower, bad));
        RequireFailure(cluster, cluster.Send(Leader, Overflow));

        RequireFailure(cluster, cluster.Send(cluster.Other, bad));
        cluster.ReplyTo<CommandReply>(cluster.Send(cluster.Other, good), _patience);

        Assert.Equal(2, CountSkips(cluster, Leader));
        cluster.RequireNotes(1);
    }

    // The running checksum restarts there, so a replay without that entry could not be compared.
    [Fact]
    public void A_rebuild_replays_the_end_of_an_upgrade()
    {
        int version = 0;
        TimedCluster cluster = new(seed: 1);
        cluster.Form(machine: () => new CountingMachine { Version = version });
        cluster.Write();
        version = 1;
        foreach (int server in cluster.Servers)
        {
            cluster.World.At(server).MustFail = true;
            cluster.Restart(server);
            cluster.World.RunFor(_patience * 2);
        }

        cluster.ReplyTo<CommandReply>(cluster.Send(cluster.Follower, Note("upgraded")), _patience);
        cluster.World.RunFor(AtOnce);
        cluster.MachineOf(cluster.Follower).Flaws = (0, Answers: 1, 0);
        cluster.Send(Leader, Overflow);
        RequireStop(cluster, cluster.Follower, "the commands before it have returned other results");
    }

    // The restarted server has a build that would apply the first command, and has the second one in its log.
    [Theory]
    [Seeds]
    public void The_cluster_waits_for_a_member_and_keeps_its_promises(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        cluster.Write();
        cluster.World.Kill(cluster.Other);
        cluster.Send(Leader, Overflow);
        cluster.Send(Leader, Note(CountingMachine.Fatal));
        ForbidSkip(cluster);
        PendingSkip pending = cluster.Ask<AgentReply>(Leader, new GetAgentRequest()).PendingSkip!;
        Assert.EndsWith(
            $"which has thrown System.OverflowException, until all servers agree; missing: s{cluster.Other}", pending.Message,
            StringComparison.Ordinal);
        Assert.StartsWith("Start or reconnect each missing server, at its address", pending.Remedy, StringComparison.Ordinal);

        cluster.World.Crash(cluster.Follower);
        cluster.World.Restart(cluster.Follower);
        cluster.MachineOf(cluster.Follower).HandlesOverflow = true;
        ForbidSkip(cluster);
        cluster.World.Restart(cluster.Other);
        cluster.Await(() => cluster.Servers.All(server => CountSkips(cluster, server) == 2), _patience * 3, "nothing is skipped");
        cluster.RequireNotes(1);
    }

    // After the withdrawal, a repaired build applies the command even without the server that has completed it.
    [Theory]
    [Seeds]
    public void A_command_that_one_server_has_completed_stands(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        cluster.MachineOf(cluster.Follower).HandlesOverflow = true;
        cluster.ReplyTo<CommandReply>(cluster.Send(cluster.Follower, Overflow), Soon);
        int[] failing = [Leader, cluster.Other];
        AssertEach(failing, server => RequireStop(cluster, server, $"s{cluster.Follower} has applied the command, so it stands"));

        cluster.World.Kill(cluster.Follower);
        foreach (int server in failing)
        {
            cluster.Restart(server);
            cluster.MachineOf(server).HandlesOverflow = true;
        }

        cluster.AwaitLeader();
        QueryReply count = cluster.ReplyTo<QueryReply>(cluster.Send(Leader, Count), Soon);
        Assert.Equal(CountingMachine.OverflowNotes, CountingMachine.CountIn(count.Result));
    }

    // After their restart, the other two get both commands at once.
    [Theory]
    [Seeds]
    public void A_command_before_a_promised_one_stands_after_a_restart(ulong seed)
    {
        TimedCluster cluster = Form(seed, hasSnapshots: false);
        int[] running = [Leader, cluster.Follower];
        cluster.World.Kill(cluster.Other);
        Array.ForEach(running, server => cluster.MachineOf(server).HandlesOverflow = true);
        cluster.Write(CountingMachine.Overflow);
        cluster.Send(Leader, Note(CountingMachine.Fatal));
        cluster.World.RunFor(Soon);
        foreach (int server in running)
        {
            cluster.Restart(server);
            cluster.MachineOf(server).HandlesOverflow = true;
        }

        cluster.AwaitLeader();
        cluster.World.Restart(cluster.Other);
        RequireStop(cluster, cluster.Other, "has applied the command, so it stands");
    }

    // Two leaders can leave such a log. Both skips lie beyond the entries that are passed to the state machine at a time.
    [Theory]
    [Seeds]
    public void The_first_skip_of_a_command_gives_its_result(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        cluster.World.Kill(cluster.Other);
        SimRequest command = cluster.Send(Leader, Overflow);
        for (int i = 0; i < 40; i++)
        {
            cluster.Send(Leader, Note(new('x', 200)));
        }

        cluster.World.RunFor(Soon);
        ServerNode leader = cluster.World.Node(Leader);
        Skip skip = leader.Skips.Awaited!.Value;
        MonoTime now = cluster.World.At(Leader).TimeAt(cluster.World.Parts.Timeline.Now);
        Assert.True(leader.Raft!.Propose([Entry(skip with { Cause = null }, 1), Entry(skip, 2)], now).IsAccepted);
        Assert.EndsWith("an operator had it skipped", cluster.ReplyTo<ErrorReply>(command, Soon).Text, StringComparison.Ordinal);

        Proposal Entry(Skip one, ulong sequence)
        {
            SkipCommand entry = new(one) { Id = new(leader.Id, 1, sequence), Time = default };
            return new(WireCodec.EncodeCommand(entry)) { BypassesLimits = true };
        }
    }

    // It may be a copy of the disk, made before the original completed the command.
    [Theory]
    [Seeds]
    public void A_member_that_returns_at_another_address_counts_as_removed(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        cluster.World.Kill(cluster.Other);
        cluster.Send(Leader, Overflow);
        cluster.World.RunFor(cluster.Options.FailureTimeout);
        cluster.World.Readdress(cluster.Other);
        RequireStop(cluster, Leader, "was removed from the cluster, and may have applied it");
        ForbidSkip(cluster);
    }

    // The follower stops with the cluster's first failed command in its log, before it learns that the command is committed.
    [Theory]
    [Seeds]
    public void After_a_graceful_stop_a_server_promises_what_it_has_not_reached(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        LogIndex before = cluster.Write();
        cluster.World.RunFor(Soon);
        SimRequest command = cluster.Send(Leader, Overflow);
        cluster.Await(() => cluster.World.Status(cluster.Follower).DurableIndex > before, AtOnce, "the entry is not stored");
        cluster.Loses = (_, to, _) => to == cluster.Follower;
        StopGracefully(cluster, cluster.Follower);
        cluster.Loses = null;
        cluster.World.Restart(cluster.Follower);
        RequireFailure(cluster, command);
    }

    // The follower completes the command before the stop, or in the next process, which crashes.
    [Theory]
    [Seeds]
    public void A_graceful_stop_lets_no_server_promise_what_it_has_completed(ulong seed)
    {
        TimedCluster cluster = Form(seed, hasSnapshots: false);
        cluster.Write();
        cluster.World.RunFor(Soon);
        if (seed % 2 == 0)
        {
            CompleteOnFollowerOnly(cluster);
            StopGracefully(cluster, cluster.Follower);
        }
        else
        {
            StopGracefully(cluster, cluster.Follower);
            cluster.World.Restart(cluster.Follower);
            cluster.World.RunFor(Soon);
            CompleteOnFollowerOnly(cluster);
            cluster.World.Crash(cluster.Follower);
        }

        cluster.Loses = null;
        cluster.World.Restart(cluster.Follower);
        RequireStop(cluster, cluster.Follower, "may have applied it before its restart");
        ForbidSkip(cluster);
    }

    // A record would precede the batch that forms a cluster, and the directory would no longer count as unused.
    [Fact]
    public void A_server_without_a_log_records_no_stop()
    {
        TimedCluster cluster = Form(seed: 1);
        cluster.World.Wipe(cluster.Other);
        cluster.Loses = (_, to, _) => to == cluster.Other;
        cluster.World.Restart(cluster.Other);
        cluster.World.RunFor(Soon);
        ServerNode empty = cluster.World.Node(cluster.Other);
        StopGracefully(cluster, cluster.Other);
        Assert.False(empty.Skips.Promises.HasStopped);
    }

    [Theory]
    [Seeds]
    public void A_bad_build_that_throws_on_replay_skips_nothing(ulong seed)
    {
        TimedCluster cluster = Form(seed, hasSnapshots: false);
        Array.ForEach(cluster.Servers, server => cluster.MachineOf(server).HandlesOverflow = true);
        cluster.Write(CountingMachine.Overflow);
        cluster.World.RunFor(AtOnce);
        Array.ForEach(cluster.Servers, server => cluster.Restart(server));
        RequireStop(cluster, Leader, "may have applied it before its restart");
        ForbidSkip(cluster);
    }

    // The follower has promised before, and its log must not claim that it still waits there.
    [Theory]
    [Seeds]
    public void A_server_that_went_on_after_a_promise_makes_none_for_what_it_has_applied_since(ulong seed)
    {
        TimedCluster cluster = Form(seed, hasSnapshots: false);
        RequireFailure(cluster, cluster.Send(Leader, Overflow));
        CompleteOnFollowerOnly(cluster);
        cluster.World.Crash(cluster.Follower);
        cluster.Loses = null;
        cluster.World.Restart(cluster.Follower);
        RequireStop(cluster, cluster.Follower, "may have applied it before its restart");
        ForbidSkip(cluster, skipped: 1);
    }

    // The other two commit the command. A crash would erase the only sign that the follower may have applied it.
    [Theory]
    [Seeds]
    public void A_server_completes_no_command_that_its_disk_lacks(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        cluster.MachineOf(cluster.Follower).HandlesOverflow = true;
        cluster.World.StallDisk(cluster.Follower, Soon * 2);
        SimRequest command = cluster.Send(cluster.Follower, Overflow);
        cluster.Forbid(() => command.IsOver, Soon, "a command is acknowledged from an entry that is not durable");
        cluster.ReplyTo<CommandReply>(command, _patience);
    }

    [Theory]
    [Seeds]
    public void A_promise_counts_only_when_it_is_durable(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        LogIndex before = cluster.Write();
        SimRequest command = cluster.Send(Leader, Overflow);
        cluster.Await(() => cluster.World.Status(cluster.Follower).DurableIndex > before, AtOnce, "the entry is not stored");
        cluster.World.StallDisk(cluster.Follower, Soon * 4);
        cluster.Forbid(() => command.IsOver, Soon * 3, "a command is skipped on a promise that is not durable");
        RequireFailure(cluster, command);
    }

    // An empty disk replaces the member, too. Only the operator can then decide.
    [Theory]
    [Seeds]
    public void Nothing_is_skipped_automatically_once_a_member_was_removed(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        string removed = cluster.World.Node(cluster.Follower).Id.Value;
        CompleteOnFollowerOnly(cluster);
        cluster.World.Wipe(cluster.Follower);
        cluster.Loses = null;
        if (cluster.Random.Chance(1, 2))
        {
            cluster.World.Restart(cluster.Follower);
        }
        else
        {
            cluster.Send(Leader, new RemoveServerRequest(removed, null));
        }

        string error = RequireStop(cluster, Leader, "was removed from the cluster, and may have applied it");
        ForbidSkip(cluster);

        cluster.World.Kill(cluster.Follower);
        Array.ForEach([Leader, cluster.Other], server => cluster.Restart(server, error.Split("SkipCommands=")[1]));
        cluster.Await(() => CountSkips(cluster, Leader) == 1, _patience * 3, "the operator's skip has no effect");
    }

    // The new leader has more entries behind the command than it passes to its state machine at a time.
    [Theory]
    [Seeds]
    public void A_leader_that_is_elected_while_it_waits_can_remove_the_missing_member(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        string missing = cluster.World.Node(cluster.Other).Id.Value;
        cluster.World.Kill(cluster.Other);
        cluster.Send(Leader, Overflow);
        for (int i = 0; i < 40; i++)
        {
            cluster.Send(Leader, Note(new('x', 200)));
        }

        cluster.World.RunFor(Soon);
        cluster.Restart(Leader);
        cluster.AwaitLeader();
        cluster.Send(Leader, new RemoveServerRequest(missing, null));
        RequireStop(cluster, Leader, "was removed from the cluster");
    }

    // The others need no promise of it for that entry.
    [Theory]
    [Seeds]
    public void A_leader_acknowledges_no_command_after_its_own_removal(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form();
        Array.ForEach(cluster.Servers, server => cluster.World.At(server).MustFail = true);
        cluster.MachineOf(Leader).HandlesOverflow = true;
        cluster.Candidate = cluster.Follower;
        cluster.Loses = cluster.EntriesAfter(cluster.Write(), cluster.Servers);
        cluster.Send(Leader, new RemoveServerRequest(cluster.World.Node(Leader).Id.Value, null));
        cluster.Await(() => cluster.World.Status(Leader).Configuration.Servers.Length == 2, Soon, "the leader is not removed");
        SimRequest command = cluster.Send(Leader, Overflow);
        cluster.World.RunFor(AtOnce);
        cluster.Loses = null;
        Assert.Equal(ServerErrorKind.OutcomeUnknown, cluster.ReplyTo<ErrorReply>(command, _patience).Kind);
        cluster.Await(() => CountSkips(cluster, cluster.Other) == 1, _patience * 3, "the command is not skipped");
    }

    // The skips hold for a build that would apply those commands, after a restart and on an empty disk.
    [Fact]
    public void The_list_of_skips_is_bounded()
    {
        TimedCluster cluster = Form(seed: 1, hasSnapshots: false);
        for (int i = 0; i < SkipList.KeptMax * 5; i++)
        {
            RequireFailure(cluster, cluster.Send(Leader, Overflow));
            cluster.Write();
        }

        AssertEach(
            cluster.Servers, server => Assert.InRange(cluster.World.Node(server).Skips.Agreed.Length, 1, SkipList.KeptMax * 2));
        cluster.World.Wipe(cluster.Other);
        foreach (int server in (int[])[cluster.Other, cluster.Follower])
        {
            cluster.Restart(server);
            cluster.MachineOf(server).HandlesOverflow = true;
        }

        cluster.World.RunFor(_patience * 5);
        cluster.RequireNotes(SkipList.KeptMax * 5);
    }

    // Nobody tells the new server of the skip, and its state machine is slower than its log.
    [Theory]
    [Seeds]
    public void A_new_server_that_completes_a_skipped_command_stops(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static usual => usual with { AppendEntriesMax = 1, InflightAppendsMax = 1 });
        Array.ForEach(cluster.Servers, server => cluster.World.At(server).MustFail = true);
        RequireFailure(cluster, cluster.Send(Leader, Overflow));
        cluster.Rewrites = static (_, message) =>
            message.Body is Announcement announcement ? ServerMessage.Of(announcement with { Skips = [] }) : message;
        cluster.World.Wipe(cluster.Other);
        cluster.World.At(cluster.Other).ApplyMean = Soon;
        cluster.World.Restart(cluster.Other);
        cluster.MachineOf(cluster.Other).HandlesOverflow = true;
        RequireStop(cluster, cluster.Other, "has not skipped the command");
    }

    // The snapshot is begun before the command throws, and captured after its skip.
    [Theory]
    [Seeds]
    public void A_snapshot_lists_a_skip_that_was_agreed_while_it_waited(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static usual => usual with { SnapshotEntries = 1 });
        Array.ForEach(cluster.Servers, server => cluster.World.At(server).MustFail = true);
        LogIndex failing = cluster.Write().Next;
        cluster.World.RunFor(Soon);
        cluster.Send(Leader, Overflow);
        cluster.Await(() => cluster.World.Node(Leader).Raft!.Status.Snapshot.Index == failing, Soon, "no snapshot ends there");
        cluster.Restart(Leader);
        cluster.AwaitLeader();
        cluster.RequireNotes(1);
    }

    [Theory]
    [Seeds]
    public void A_command_may_fail_during_a_restore_and_after_it(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        cluster.Write();
        SavedPartReply saved = cluster.Save();
        cluster.Write();
        RestoreStep step = cluster.Upload(saved);
        RequireFailure(cluster, cluster.Send(Leader, Overflow));
        cluster.Ask<CommandReply>(Leader, new RestoreSnapshotRequest(step));
        step = step with { Verb = RestoreVerb.Commit, SavedIndex = saved.Last.Index + 1_000 };
        cluster.Ask<CommandReply>(Leader, new RestoreSnapshotRequest(step));
        RequireFailure(cluster, cluster.Send(Leader, Overflow));
        cluster.RequireNotes(1);
    }

    [Fact]
    public void A_state_that_a_restore_does_not_replace_stops_its_server()
    {
        TimedCluster cluster = Form(seed: 1, hasSnapshots: false);
        cluster.Write();
        cluster.World.RunFor(AtOnce);
        cluster.MachineOf(cluster.Follower).Flaws = (0, Answers: 1, 0);
        cluster.Send(Leader, Overflow);
        RequireStop(cluster, cluster.Follower, "cannot be rebuilt: the commands before it have returned other results");
    }

    private static TimedCluster Form(ulong seed, bool hasSnapshots = true)
    {
        TimedCluster cluster = new(seed);
        ulong entries = hasSnapshots && cluster.Random.Chance(1, 2) ? (ulong)cluster.Random.Within(1, 20) : 100_000;
        cluster.Form(usual => usual with { SnapshotEntries = entries, SnapshotChunkBytes = 64, LogMemoryBytes = 4 << 10 });
        Array.ForEach(cluster.Servers, server => cluster.World.At(server).MustFail = true);
        return cluster;
    }

    // The others do not hear of it.
    private static void CompleteOnFollowerOnly(TimedCluster cluster)
    {
        cluster.World.RunFor(AtOnce);
        cluster.MachineOf(cluster.Follower).HandlesOverflow = true;
        cluster.Loses = (from, _, message) => from == cluster.Follower && message.Kind == ServerMessageKind.Announcement;
        cluster.ReplyTo<CommandReply>(cluster.Send(cluster.Follower, Overflow), Soon);
        cluster.World.RunFor(AtOnce);
    }

    private static void StopGracefully(TimedCluster cluster, int server)
    {
        cluster.World.Shutdown(server);
        cluster.Await(() => !cluster.World.IsUp(server), AtOnce, $"server {server} does not stop");
    }

    private static void RequireFailure(TimedCluster cluster, SimRequest command)
    {
        ErrorReply error = cluster.ReplyTo<ErrorReply>(command, _patience);
        Assert.Equal((ServerErrorKind.Refused, ReasonCode.CommandSkipped), (error.Kind, error.Reason));
        Assert.Contains("has thrown System.OverflowException", error.Text, StringComparison.Ordinal);
    }

    private static string RequireStop(TimedCluster cluster, int server, string reason)
    {
        cluster.Await(() => !cluster.World.IsUp(server), _patience * 3, $"server {server} does not stop");
        string error = cluster.EventsOf(server)[^1].Text;
        Assert.Contains(reason, error, StringComparison.Ordinal);
        return error;
    }

    private static void ForbidSkip(TimedCluster cluster, int skipped = 0)
    {
        cluster.World.RunFor(_patience);
        AssertEach(cluster.Servers, server => Assert.InRange(CountSkips(cluster, server), 0, skipped));
    }

    // A restart reports a skip again.
    private static int CountSkips(TimedCluster cluster, int server) => cluster.EventsOf(server)
        .Where(static raised => raised.Code.Reason == ReasonCode.CommandSkipped).DistinctBy(static raised => raised.Text).Count();
}
