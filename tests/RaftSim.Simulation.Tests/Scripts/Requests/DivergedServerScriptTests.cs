using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Checks what a diverged server serves. Source: docs/guides/SERVICES.md, "What a diverged server serves".</summary>
public sealed class DivergedServerScriptTests
{
    private static readonly Duration _interval = Duration.Milliseconds(100);
    private static readonly Duration _verdict = _interval * 14;

    [Theory]
    [Seeds]
    public void A_follower_or_leader_serves_only_stale_reads_until_a_restore(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        SavedPartReply saved = cluster.Save();
        int wrong = cluster.Random.Chance(1, 2) ? Leader : cluster.Follower;
        SimRequest watch = cluster.Send(wrong, new WatchRequest(cluster.World.Committed) { NeedsLeader = true });
        Diverge(cluster, wrong);
        RequireCause(cluster.ReplyTo<ErrorReply>(watch, AtOnce), ServerErrorKind.Refused);

        RequireRefusals(cluster, wrong);
        Assert.Equal(1, CountingMachine.CountIn(cluster.Ask<QueryReply>(wrong, Count with { Stale = true }).Result));
        Assert.NotEmpty(cluster.Ask<WatchReply>(wrong, new WatchRequest(LogIndex.Zero)).Batches);
        cluster.Ask<SavedPartReply>(wrong, new SaveSnapshotRequest(Stale: true));
        cluster.Ask<RaftConfigurationReply>(wrong, new GetRaftConfigurationRequest(Stale: false));
        cluster.Ask<RecordsReply>(wrong, new GetRecordsRequest(""));
        cluster.Ask<SetAutopilotConfigReply>(wrong, new SetAutopilotConfigRequest(cluster.Options.InitialAutopilot, null));

        cluster.MachineOf(wrong).Flaws = default;
        cluster.Restore(saved);
        cluster.World.RunFor(_interval * 3);
        cluster.Ask<CommandReply>(wrong, Note("after"));
        cluster.RequireNotes(2);
    }

    // The follower learns of the commit late, so a result from the leader would arrive first.
    [Theory]
    [Seeds]
    public void A_forwarded_command_gets_the_result_of_its_own_server(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        SessionNumber number = new(cluster.Ask<SessionReply>(Leader, new OpenSessionRequest(Duration.Seconds(60))).Session, 1, 1);
        Diverge(cluster, Leader);
        Func<int, int, ServerMessage, bool> transfers = cluster.Loses!;
        Func<int, int, ServerMessage, bool> entries = cluster.EntriesAfter(cluster.World.Committed, cluster.Follower);
        cluster.Loses = (from, to, message) => transfers(from, to, message) || entries(from, to, message);

        ProposeRequest command = Note("a") with { Session = cluster.Random.Chance(1, 2) ? number : null };
        SimRequest sent = cluster.Send(cluster.Follower, command);
        cluster.Forbid(() => sent.IsOver, Soon, "the diverged leader has replied");
        cluster.Loses = transfers;

        Assert.Equal([2, 0, 0, 0, 0, 0, 0, 0], cluster.ReplyTo<CommandReply>(sent, Soon * 4).Result.ToArray());
        Assert.Equal(2, CountingMachine.CountIn(cluster.ReplyTo<QueryReply>(cluster.Send(cluster.Other, Count), Soon).Result));
    }

    [Theory]
    [Seeds]
    public void A_diverged_leader_does_not_repeat_an_earlier_result(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        cluster.Ask<CommandReply>(cluster.Follower, Note("early"));
        Envelope copy = cluster.Asked.Single(static one => one.Message.Body is ForwardedRequest { Request: ProposeRequest });
        Diverge(cluster, Leader);

        bool isRepeated = false;
        cluster.Loses = (_, _, message) => isRepeated |= message.Body is ForwardedReply { Reply: CommandReply };
        cluster.World.Network.Transport(cluster.Follower).TrySend(copy);

        cluster.Forbid(() => isRepeated, AtOnce, "the result is sent again");
    }

    [Theory]
    [Seeds]
    public void Requests_that_were_sent_before_the_verdict_get_no_result(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        int wrong = cluster.Follower;
        cluster.Forwarding = Forwarding.Lost;
        SimRequest command = cluster.Send(wrong, Note("early"));
        SimRequest query = cluster.Send(wrong, Count);
        SimRequest failing = cluster.Send(wrong, CountingMachine.SlowFailure);
        cluster.World.RunFor(AtOnce * 2);
        Diverge(cluster, wrong);

        cluster.Forwarding = Forwarding.Works;
        cluster.Asked.FindAll(static one => one.Message.Kind == ServerMessageKind.Forward)
            .ForEach(copy => cluster.World.Network.Transport(wrong).TrySend(copy));

        RequireCause(cluster.ReplyTo<ErrorReply>(command, Soon), ServerErrorKind.OutcomeUnknown);
        RequireCause(cluster.ReplyTo<ErrorReply>(query, Soon), ServerErrorKind.Refused);
        RequireCause(cluster.ReplyTo<ErrorReply>(failing, Soon), ServerErrorKind.Refused);
        Assert.Equal(2, CountingMachine.CountIn(cluster.Ask<QueryReply>(Leader, Count).Result));
    }

    [Theory]
    [Seeds]
    public void A_keyed_call_gets_no_stored_result_and_stays_unknown(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        int wrong = cluster.Follower;
        ProposeRequest keyed = Note("pay") with { Key = new("a") };
        LogIndex first = cluster.Ask<CommandReply>(wrong, keyed).Index;
        cluster.Asked.Clear();
        cluster.Forwarding = Forwarding.Lost;
        SimRequest repeat = cluster.Send(wrong, keyed with { });
        SimRequest reuse = cluster.Send(wrong, Note("other") with { Key = keyed.Key });
        cluster.World.RunFor(AtOnce * 2);
        Diverge(cluster, wrong);

        cluster.Forwarding = Forwarding.Works;
        cluster.Asked.FindAll(static one => one.Message.Kind == ServerMessageKind.Forward)
            .ForEach(copy => cluster.World.Network.Transport(wrong).TrySend(copy));
        ErrorReply withheld = cluster.ReplyTo<ErrorReply>(repeat, Soon);
        ErrorReply refused = cluster.Ask<ErrorReply>(wrong, keyed with { });

        RequireCause(withheld, ServerErrorKind.OutcomeUnknown);
        RequireCause(cluster.ReplyTo<ErrorReply>(reuse, Soon), ServerErrorKind.OutcomeUnknown);
        RequireCause(refused, ServerErrorKind.Refused);
        KeyedCall call = new(default, KeyedCall.RetryTimeout);
        Assert.Null(call.HandleReply(withheld));
        Assert.Null(call.HandleReply(refused));
        RequireCause(call.OutcomeUnknown, ServerErrorKind.OutcomeUnknown);
        Assert.Equal(first, cluster.Ask<CommandReply>(Leader, keyed with { }).Index);
    }

    [Theory]
    [Seeds]
    public void A_stored_verdict_holds_from_the_start_until_the_next_comparison(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        int wrong = cluster.Follower;
        Diverge(cluster, wrong);
        SimServer server = cluster.World.At(wrong);
        server.Options = server.Options with { DivergenceBeforeStart = server.Node!.Divergence };

        cluster.Loses = static (_, _, message) => message.Kind == ServerMessageKind.StatsRequest;
        cluster.Restart(wrong);
        cluster.World.RunFor(Soon);
        RequireRefusals(cluster, wrong);

        // The flaw was not in the log, so the restart has undone it.
        cluster.Loses = null;
        cluster.World.RunFor(_verdict * 2);
        cluster.RequireNotes(1);
    }

    [Theory]
    [Seeds]
    public void All_servers_serve_in_a_tie(ulong seed)
    {
        TimedCluster cluster = Form(seed);
        Array.ForEach(cluster.Servers, server => cluster.MachineOf(server).Flaws = ((byte)server, 0, 0));
        cluster.World.RunFor(_verdict * 2);

        AssertEach(cluster.Servers, server => Assert.True(cluster.World.Node(server).Divergence.IsTie));
        Array.ForEach(cluster.Servers, server => cluster.Ask<CommandReply>(server, Note("tied")));
        cluster.RequireNotes(4);
    }

    // The leader still has the samples of the second server's old version when that server announces the new one.
    [Theory]
    [Seeds]
    public void An_upgraded_server_serves_while_the_next_one_is_upgraded(ulong seed)
    {
        int version = 0;
        TimedCluster cluster = new(seed);
        cluster.Form(
            static options => options with { AutopilotStateInterval = _interval },
            machine: () => new CountingMachine { Version = version, Flaws = (0, (byte)version, 0) });
        cluster.Write();
        version = 1;
        cluster.Restart(cluster.Follower);
        cluster.Await(() => Verdict().IsDetected, _verdict * 2, "the versions are not found to differ");
        Assert.True(Verdict() is { IsInMinority: true, IsVersionSkew: true });
        cluster.RequireNotes(1);

        cluster.Loses = (from, _, message) => from == cluster.Other && message.Kind == ServerMessageKind.StatsReply;
        cluster.Restart(cluster.Other);
        cluster.Forbid(() => Verdict().WithholdsResults, _verdict, "a difference between versions stops a server");
        cluster.Ask<CommandReply>(cluster.Follower, Note("upgraded"));

        Divergence Verdict() => cluster.World.Node(cluster.Follower).Divergence;
    }

    private static TimedCluster Form(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with { AutopilotStateInterval = _interval });
        cluster.Write();
        return cluster;
    }

    // A diverged leader stays the leader, because its transfers fail.
    private static void Diverge(TimedCluster cluster, int server)
    {
        cluster.Loses = static (_, _, message) => message.Raft.Kind == RaftMessageKind.TimeoutNow;
        cluster.MachineOf(server).Flaws = (1, 1, 1);
        cluster.Await(() => cluster.World.Node(server).Divergence.IsDetected, _verdict * 2, "the divergence is not found");
        if (server == Leader)
        {
            cluster.World.RunFor(cluster.Options.ElectionTimeout * 2);
        }
    }

    private static void RequireRefusals(TimedCluster cluster, int server)
    {
        LogIndex last = cluster.World.Status(Leader).LastIndex;
        ServerRequest[] requests =
        [
            Note("refused"), Note("refused") with { Session = new(last, 1, 1) }, Count,
            new WatchRequest(LogIndex.Zero) { NeedsLeader = true },
        ];
        AssertEach(requests, request => RequireCause(cluster.Ask<ErrorReply>(server, request), ServerErrorKind.Refused));
        cluster.World.RunFor(AtOnce);
        Assert.Equal(last, cluster.World.Status(Leader).LastIndex);
    }

    private static void RequireCause(ErrorReply error, ServerErrorKind kind)
    {
        Assert.Equal(kind, error.Kind);
        Assert.Equal(kind == ServerErrorKind.Refused ? ReasonCode.Unavailable : ReasonCode.None, error.Reason);
        Assert.Matches("has diverged: its state differs .*use another server.*raftsim help divergence$", error.Text);
    }
}
