using RaftSim.Server;
using static RaftSim.Server.ServerErrorKind;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Lets requests wait for something that is late or never comes. Each must end at its own limit, with its cause.
/// </summary>
public sealed class TimeLimitScriptTests
{
    [Theory]
    [Seeds]
    public void No_server_leads_for_a_while(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form();
        ProposeRequest numbered = SessionScriptTests.Numbered(SessionScriptTests.Open(cluster), 1, 1);
        cluster.Loses = static (_, _, _) => true;
        cluster.World.RunFor(AtOnce);
        Array.ForEach(cluster.Servers, server => cluster.Restart(server));
        ServerRequest[] requests = [Note("note"), numbered, Count, new GetRaftConfigurationRequest(Stale: false)];
        foreach (SimRequest asked in NonEmpty(SendAll(cluster, [cluster.Follower], requests)))
        {
            cluster.RequireError(asked, cluster.Options.RpcHoldTimeout, NoLeader);
        }

        SimRequest[] waiting = SendAll(cluster, cluster.Servers, requests);
        cluster.Loses = null;
        cluster.AwaitLeader();
        cluster.Await(() => Array.TrueForAll(waiting, static asked => asked.Reply is not (null or ErrorReply)), AtOnce,
            "there is a leader, but the requests that waited for one do not succeed");
        cluster.RequireNotes(4);
    }

    // Idempotent requests are retried every second. A read may take long, so each retry restarts its hold timeout.
    [Theory]
    [Seeds]
    public void Forwarded_requests_are_lost(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form();
        (ServerRequest Request, int Seconds, int Copies, string Text)[] cases =
        [
            (Note("note"), 4, 1, "outcome unknown"),
            (SessionScriptTests.Numbered(SessionScriptTests.Open(cluster), 1, 1), 4, 4, "outcome unknown"),
            (new GetAutopilotConfigRequest(Stale: false), 3, 3, "No cluster leader"),
            (new SaveSnapshotRequest(Stale: false), 4, 4, "the leader has not responded"),
            (new RestoreSnapshotRequest(cluster.Upload(cluster.Save()) with { Verb = RestoreVerb.Write }), 4, 1, "unknown"),
        ];
        cluster.Rest();
        cluster.Forwarding = Forwarding.Lost;
        SimRequest[] asked = SendAll(cluster, [cluster.Follower], [.. cases.Select(static one => one.Request)]);
        foreach ((int number, (ServerRequest request, int seconds, int copies, string text)) in cases.Index())
        {
            cluster.RequireError(asked[number], Duration.Seconds(seconds), request.IsWrite ? OutcomeUnknown : NoLeader, text);
            int sent = cluster.Asked.Count(one => (one.Message.Body as ForwardedRequest)?.Request == request);
            Assert.True(sent == copies, $"{request} is sent {sent} times in {seconds} s, not {copies} times");
        }
    }

    // The requests succeed. Nothing was sent, so even a write can be tried again at the next check.
    [Theory]
    [Seeds]
    public void A_transport_refuses_requests_for_a_moment(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form();
        cluster.Rest();
        cluster.Forwarding = Forwarding.Refused;
        SimRequest asked = cluster.Send(cluster.Follower, cluster.Random.Chance(1, 2) ? Count : Note("note"));
        cluster.World.RunFor(Soon);
        cluster.Forwarding = Forwarding.Works;
        Duration check = Duration.Milliseconds(asked.Request.IsWrite ? 50 : 250);
        Assert.True(cluster.ReplyTo<ServerReply>(asked, check + AtOnce) is not ErrorReply, "the request fails");
    }

    // Each request ends at its limit. Only a state on disk may take any time until its first part is read.
    [Theory]
    [Seeds]
    public void All_state_machines_are_stuck(ulong seed)
    {
        TimedCluster cluster = new(seed);
        bool isOnDisk = cluster.Random.Chance(1, 2);
        cluster.Form(machine: isOnDisk ? static () => new DiskTallyMachine(Duration.Zero) : null);
        cluster.Rest();
        Array.ForEach(cluster.Servers, cluster.Stall);
        int server = cluster.Random.Chance(1, 2) ? Leader : cluster.Follower;
        Duration limit = cluster.Options.RequestTimeout;
        SimRequest[] asked = SendAll(cluster, [server], [Note("note"), Count, new SaveSnapshotRequest(Stale: false)]);
        cluster.RequireError(asked[0], limit, OutcomeUnknown);
        cluster.RequireError(asked[1], limit, NoLeader, "the state machine has not responded");
        if (!isOnDisk)
        {
            cluster.RequireError(asked[2], limit, NoLeader, "has not responded");
            return;
        }

        cluster.Forbid(() => asked[2].IsOver, limit / 2, "the save of a state on disk has a time limit");
        if (server != Leader)
        {
            cluster.World.Kill(Leader);
            cluster.ReplyTo<ErrorReply>(asked[2], limit);
        }
    }

    // The step waits until it has a result, or its leader is lost.
    [Theory]
    [Seeds]
    public void The_check_of_a_restore_takes_long(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form();
        RestoreStep verify = cluster.Upload(cluster.Save());
        cluster.World.RunFor(Soon);
        bool isCommitted = cluster.Random.Chance(1, 2);
        Array.ForEach(cluster.Servers, cluster.Stall);
        cluster.Forwarding = isCommitted ? Forwarding.Works : Forwarding.Lost;
        SimRequest asked = cluster.Send(cluster.Follower, new RestoreSnapshotRequest(verify));
        cluster.Forbid(() => asked.IsOver, cluster.Options.RequestTimeout + Soon, "the check of a restore has a time limit");
        if (!isCommitted)
        {
            cluster.World.Kill(Leader);
            cluster.ReplyTo<ErrorReply>(asked, cluster.Options.ElectionTimeout * 3);
        }
    }

    // A write gets an unknown outcome, and a query does not.
    [Theory]
    [Seeds]
    public void A_server_fails_while_callers_wait(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form();
        cluster.Forwarding = Forwarding.Lost;
        SimRequest[] asked = SendAll(cluster, [cluster.Follower], [Note("note"), Count]);
        cluster.World.FailNext(cluster.Follower, SimDiskFault.SyncFailure);
        cluster.Write();
        Assert.True(cluster.ReplyTo<ErrorReply>(asked[0], AtOnce).Kind == OutcomeUnknown, "a sent write is reported as not done");
        Assert.True(
            cluster.ReplyTo<ErrorReply>(asked[1], AtOnce).Kind == NoLeader, "a query is reported with an unknown outcome");
    }

    private static SimRequest[] SendAll(TimedCluster cluster, int[] servers, ServerRequest[] requests) =>
        [.. servers.SelectMany(server => requests.Select(request => cluster.Send(server, request)))];
}
