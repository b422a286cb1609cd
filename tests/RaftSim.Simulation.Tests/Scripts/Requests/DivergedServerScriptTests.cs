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

    [Theory]
    [Seeds]
    public void Results_that_an_upgrade_has_changed_stop_no_server(ulong seed)
    {
        UpgradedCluster upgraded = new(seed);
        TimedCluster cluster = upgraded.Cluster;
        upgraded.Upgrade(cluster.Follower);
        upgraded.ChangeOneResult(cluster.Follower);
        foreach (int server in (int[])[cluster.Other, Leader])
        {
            upgraded.Upgrade(server);
            cluster.Forbid(() => upgraded.Verdict.WithholdsResults, _verdict * 2, "the upgrade stops a correct server");
        }

        // The results do not tell whether the states differ, too, so the report stays.
        Assert.True(upgraded.Verdict.IsVersionSkew);
        cluster.RequireNotes(22);

        // A replay restarts the checksum at the same entry, so the results are still compared.
        cluster.Restart(cluster.Follower);
        cluster.World.RunFor(Soon);
        upgraded.ChangeOneResult(cluster.Follower);
        RequireRefusals(cluster, cluster.Follower);
    }

    // No snapshot has a result of the old version, so each upgraded server replays all commands.
    [Theory]
    [Seeds]
    public void The_reports_end_with_an_upgrade_that_makes_all_results_equal(ulong seed)
    {
        UpgradedCluster upgraded = new(seed) { ChangesResults = true };
        TimedCluster cluster = upgraded.Cluster;
        foreach (int server in (int[])[cluster.Follower, cluster.Other, Leader])
        {
            upgraded.Upgrade(server);
            cluster.World.RunFor(_verdict * 2);
            Assert.Equal(server != Leader, cluster.Servers.Any(one => cluster.World.Node(one).Divergence.IsDetected));
        }
    }

    [Theory]
    [Seeds]
    public void An_upgrade_does_not_end_the_refusals(ulong seed)
    {
        foreach (bool isFirst in (bool[])[true, false])
        {
            UpgradedCluster upgraded = new(seed);
            TimedCluster cluster = upgraded.Cluster;
            int wrong = cluster.Follower;
            upgraded.ChangeOneResult(wrong);
            foreach (int server in (int[])(isFirst ? [wrong, cluster.Other, Leader] : [cluster.Other, Leader, wrong]))
            {
                upgraded.Upgrade(server);
                cluster.Write();
                cluster.Forbid(() => !upgraded.Verdict.WithholdsResults, _verdict * 2, "the diverged server serves");
            }

            RequireRefusals(cluster, wrong);
            cluster.Restore(cluster.Save());
            cluster.World.RunFor(_interval * 3);
            cluster.Ask<CommandReply>(wrong, Note("repaired"));
        }
    }

    // The two voters that remain against it are no majority of four.
    [Theory]
    [Seeds]
    public void A_tie_does_not_end_the_refusals(ulong seed)
    {
        TimedCluster cluster = Form(seed, servers: 4);
        int wrong = cluster.Follower;
        Diverge(cluster, wrong);
        cluster.Await(() => cluster.World.Node(wrong).Divergence.WithholdsResults, _verdict, "no majority is found");
        cluster.World.Kill(3);
        cluster.Write();
        cluster.World.RunFor(_verdict * 2);
        RequireRefusals(cluster, wrong);
    }

    // After a recovery, the index of the verdict may be that of an entry that is not for the state machine.
    [Theory]
    [Seeds]
    public void A_stored_verdict_beyond_the_last_command_ends_with_an_agreement(ulong seed)
    {
        TimedCluster cluster = Form(seed, servers: 1);
        cluster.Ask<SetAutopilotConfigReply>(Leader, new SetAutopilotConfigRequest(cluster.Options.InitialAutopilot, null));
        SimServer server = cluster.World.At(Leader);
        server.Options = server.Options with { DivergenceBeforeStart = new(server.Status.LastIndex, IsTie: false) };
        cluster.Restart(Leader);
        cluster.AwaitLeader();
        cluster.World.RunFor(_verdict * 2);

        cluster.Write();
        cluster.Forbid(() => server.Node!.Divergence.IsDetected, _verdict, "the stored verdict returns");
    }

    private static TimedCluster Form(ulong seed, int servers = 3)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with { AutopilotStateInterval = _interval }, servers);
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

    // Three servers that compare only their results, and keep their verdicts across an upgrade.
    private sealed class UpgradedCluster
    {
        private const int SnapshotEntries = 20;

        private int _version;

        public UpgradedCluster(ulong seed)
        {
            Cluster = new(seed);
            Cluster.Form(
                static options => options with { AutopilotStateInterval = _interval, SnapshotEntries = SnapshotEntries },
                machine: () => new CountingMachine
                {
                    Version = _version, HasChecksum = false, Flaws = (0, (byte)(ChangesResults ? _version : 0), 0),
                });
            Cluster.Loses = static (_, _, message) => message.Raft.Kind == RaftMessageKind.TimeoutNow;
            Cluster.Write();
        }

        public TimedCluster Cluster { get; }

        public bool ChangesResults { get; init; }

        public Divergence Verdict => Cluster.World.Node(Cluster.Follower).Divergence;

        public void Upgrade(int number)
        {
            _version = 1;
            SimServer server = Cluster.World.At(number);
            server.Options = server.Options with { DivergenceBeforeStart = server.Node!.Divergence };
            Cluster.Restart(number);
            Cluster.World.RunFor(Soon);
            Cluster.AwaitLeader();
        }

        // The result gets into a snapshot, so no replay undoes it.
        public void ChangeOneResult(int server)
        {
            Cluster.MachineOf(server).Flaws = (0, 1, 0);
            LogIndex changed = Cluster.Write();
            Cluster.World.RunFor(Soon);
            Cluster.MachineOf(server).Flaws = default;
            for (int i = 0; i < SnapshotEntries; i++)
            {
                Cluster.Write();
            }

            Cluster.World.RunFor(_verdict * 2);
            Assert.True(Cluster.World.Status(server).Snapshot.Index >= changed);
            Assert.True(Verdict.IsInMinority);
        }
    }
}
