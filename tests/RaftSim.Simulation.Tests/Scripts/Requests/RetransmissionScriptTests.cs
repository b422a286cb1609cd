using System.Text;
using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Loses forwarded requests or their replies while the leader stays. Each takes effect once, and returns its real result.
/// Source: docs/internals/RAFT.md, "Forwarded writes".
/// </summary>
public sealed class RetransmissionScriptTests
{
    private static readonly Duration _recovery = Duration.Milliseconds(1_300);

    [Theory]
    [Seeds]
    public void Every_kind_of_request_survives_its_loss(ulong seed) => AskEveryKind(seed, ServerMessageKind.Forward);

    [Theory]
    [Seeds]
    public void Every_kind_of_request_survives_the_loss_of_its_reply(ulong seed) =>
        AskEveryKind(seed, ServerMessageKind.ForwardReply);

    [Theory]
    [Seeds]
    public void Writes_are_applied_once_under_random_loss_and_delay(ulong seed)
    {
        TimedCluster cluster = new(seed);
        Duration limit = Duration.Seconds(600);
        cluster.Form(options => options with { RequestTimeout = limit });
        cluster.World.Network.Rule = (_, _, sent) => (sent.Message.Body, cluster.Random.Within(1, 5)) switch
        {
            (ForwardedRequest or ForwardedReply, 1) => Verdict.Drop,
            (ForwardedRequest or ForwardedReply, 2) => Verdict.Delay(cluster.Random.Between(Hop, _recovery * 3)),
            _ => Verdict.Keep,
        };

        SimRequest[] writes = [.. Enumerable.Range(0, 60).Select(number => cluster.Send(1 + (number % 2), Note("note")))];

        Assert.Equal(
            Enumerable.Range(1, writes.Length),
            writes.Select(write => CountingMachine.CountIn(cluster.ReplyTo<CommandReply>(write, limit).Result)).Order());
        cluster.World.Network.Rule = static (_, _, _) => Verdict.Keep;
        cluster.World.RunFor(_recovery * 3);
        cluster.RequireNotes(writes.Length);
    }

    // A dead path is noticed only by a keepalive timeout. A backoff by time would miss the deadline after it.
    [Theory]
    [Seeds]
    public void A_write_completes_soon_after_a_long_outage(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with { RequestTimeout = Duration.Seconds(10) });
        cluster.Forwarding = Forwarding.Lost;
        SimRequest write = cluster.Send(cluster.Follower, Note("note"));
        cluster.World.RunFor(Duration.Seconds(8));
        cluster.Forwarding = Forwarding.Works;

        cluster.ReplyTo<CommandReply>(write, _recovery);
        Assert.Equal(2, CopiesOfCommands(cluster));
    }

    // The follower cannot learn the result from its log, as when a snapshot replaces the entry.
    [Theory]
    [Seeds]
    public void A_follower_without_the_entry_gets_the_result(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form();
        Func<int, int, ServerMessage, bool> entries =
            cluster.EntriesAfter(cluster.World.Status(Leader).LastIndex, cluster.Follower);
        cluster.Loses = (_, to, _) => to == cluster.Follower;
        SimRequest write = cluster.Send(cluster.Follower, Note("note"));
        cluster.World.RunFor(AtOnce);
        cluster.Loses = entries;
        cluster.Write();

        Assert.Equal(1, CountingMachine.CountIn(cluster.ReplyTo<CommandReply>(write, _recovery).Result));
    }

    [Theory]
    [Seeds]
    public void A_slow_link_carries_a_write_once(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form();
        Duration arrival = cluster.World.Now + Duration.Seconds(3);
        cluster.World.Network.Rule = (_, _, sent) => sent.Message.Body is ForwardedRequest && cluster.World.Now < arrival
            ? Verdict.Delay(arrival - cluster.World.Now)
            : Verdict.Keep;

        cluster.ReplyTo<CommandReply>(cluster.Send(cluster.Follower, Note("note")), cluster.Options.RequestTimeout);

        Assert.Equal(1, CopiesOfCommands(cluster));
    }

    // The leader has appended the first copy and has no capacity left, so refusing a later copy would be wrong.
    [Theory]
    [Seeds]
    public void A_busy_leader_gets_few_copies_and_refuses_none(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with { RequestTimeout = Duration.Seconds(10), UncommittedEntriesMax = 1 });
        cluster.Loses = cluster.EntriesAfter(cluster.World.Status(Leader).LastIndex, cluster.Follower, cluster.Other);
        SimRequest write = cluster.Send(cluster.Follower, Note("note"));
        cluster.Forbid(() => write.IsOver, Duration.Seconds(7), "an uncommitted write has a reply");
        cluster.Loses = null;

        cluster.ReplyTo<CommandReply>(write, _recovery);
        Assert.Equal(4, CopiesOfCommands(cluster));
        cluster.RequireNotes(1);
    }

    // The server has forgotten the write. If it replied "not the leader", the follower would retry it in the new term.
    [Theory]
    [Seeds]
    public void A_restarted_and_reelected_leader_ignores_copies(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with { RequestTimeout = Duration.Seconds(60) });
        cluster.Loses = (_, to, _) => to == cluster.Follower;
        SimRequest write = cluster.Send(cluster.Follower, Note("note"));
        cluster.World.RunFor(AtOnce);
        cluster.Restart(Leader);
        cluster.Loses = (_, to, message) => to == cluster.Follower && message.Kind != ServerMessageKind.ForwardReply;
        cluster.AwaitLeader();
        int copies = CopiesOfCommands(cluster);
        cluster.Await(() => CopiesOfCommands(cluster) > copies, Duration.Seconds(10), "the write is not retransmitted");
        cluster.World.RunFor(AtOnce);
        cluster.Loses = null;

        Assert.Equal(1, CountingMachine.CountIn(cluster.ReplyTo<CommandReply>(write, Soon).Result));
        cluster.RequireNotes(1);
    }

    private static int CopiesOfCommands(TimedCluster cluster) =>
        cluster.Asked.Count(static sent => sent.Message.Body is ForwardedRequest { Request: ProposeRequest });

    private static void AskEveryKind(ulong seed, ServerMessageKind lost)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(servers: 4);
        Assert.Equal(1, CountingMachine.CountIn(Ask<CommandReply>(Note("note")).Result));
        LogIndex session = Ask<SessionReply>(new OpenSessionRequest(OpenSessionRequest.LifetimeDefault)).Session;
        Ask<CommandReply>(SessionScriptTests.Numbered(session, 1, 1));
        Ask<DoneReply>(new KeepSessionRequest(session));
        Ask<DoneReply>(new CloseSessionRequest(session));
        Assert.Equal(2, CountingMachine.CountIn(Ask<QueryReply>(Count).Result));

        AutopilotConfigReply settings = Ask<AutopilotConfigReply>(new GetAutopilotConfigRequest(Stale: false));
        Assert.True(
            Ask<SetAutopilotConfigReply>(new SetAutopilotConfigRequest(settings.Config, settings.ModifyIndex.Value)).Applied);

        SavedPartReply saved = Ask<SavedPartReply>(new SaveSnapshotRequest(Stale: false));
        cluster.Write();
        LogIndex restore = Ask<CommandReply>(new RestoreSnapshotRequest(
            new(RestoreVerb.Begin) { Bytes = saved.Content.Length }, Encoding.UTF8.GetBytes(saved.StateMachine))).Index;
        Ask<CommandReply>(new RestoreSnapshotRequest(new(RestoreVerb.Write, restore, 0), saved.Content));
        Ask<CommandReply>(new RestoreSnapshotRequest(new(RestoreVerb.Verify, restore, 1)));
        Ask<CommandReply>(new RestoreSnapshotRequest(new(RestoreVerb.Commit, restore, 1)));
        cluster.RequireNotes(2);

        Ask<TransferLeadershipReply>(new TransferLeadershipRequest(cluster.World.Status(Leader).Self.Value, null));
        Assert.Equal(ServerErrorKind.NotFound, Ask<ErrorReply>(new RemoveServerRequest("unknown", null)).Kind);
        Ask<DoneReply>(new RemoveServerRequest(cluster.World.Status(cluster.Other).Self.Value, null));
        Ask<DoneReply>(new LeaveRequest());
        Assert.Equal(cluster.FirstTerm, cluster.World.Status(Leader).Term);

        TReply Ask<TReply>(ServerRequest request)
            where TReply : ServerReply
        {
            int sent = 0;
            cluster.Loses = (_, _, message) => message.Kind == lost && Interlocked.Increment(ref sent) == 1;
            TReply reply = cluster.ReplyTo<TReply>(cluster.Send(cluster.Follower, request), _recovery);
            cluster.Await(() => sent > 0, AtOnce, $"no message of {request} is lost");
            return reply;
        }
    }
}
