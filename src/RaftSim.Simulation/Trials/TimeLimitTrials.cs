using RaftSim.Server;
using static RaftSim.Server.ServerErrorKind;
using static RaftSim.Simulation.Trials.TrialCluster;

namespace RaftSim.Simulation.Trials;

/// <summary>
/// Lets requests wait for something that is late or never comes. Each must end at its own limit, with its cause.
/// </summary>
internal static class TimeLimitTrials
{
    public static Trial[] All =>
    [
        new("no server leads for a while", 60, WithoutLeader),
        new("forwarded requests are lost", 60, WithSilentLeader),
        new("a transport refuses requests for a moment", 30, WithRefusals),
        new("all state machines are stuck", 80, WithStuckMachines),
        new("the check of a restore takes long", 60, WithLongCheck),
        new("a server fails while callers wait", 40, WithFailure),
    ];

    private static void WithoutLeader(TrialCluster cluster)
    {
        cluster.Form();
        ProposeRequest numbered = SessionTrials.Numbered(SessionTrials.Open(cluster), 1, 1);
        cluster.Loses = static (_, _, _) => true;
        cluster.World.RunFor(AtOnce);
        Array.ForEach(cluster.Servers, server => cluster.Restart(server));
        ServerRequest[] requests = [Note("note"), numbered, Count, new GetRaftConfigurationRequest(Stale: false)];
        foreach (SimRequest asked in SendAll(cluster, [cluster.Follower], requests))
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

    // What is safe to repeat is sent every second. A question may take long, so its hold time begins again each time.
    private static void WithSilentLeader(TrialCluster cluster)
    {
        cluster.Form();
        (ServerRequest Request, int Seconds, int Copies, string Text)[] cases =
        [
            (Note("note"), 4, 1, "outcome unknown"),
            (SessionTrials.Numbered(SessionTrials.Open(cluster), 1, 1), 4, 4, "outcome unknown"),
            (new GetRaftConfigurationRequest(Stale: false), 3, 3, "No cluster leader"),
            (new SaveSnapshotRequest(Stale: false), 4, 4, "the leader has not answered"),
            (new RestoreSnapshotRequest(cluster.Upload(cluster.Save()) with { Verb = RestoreVerb.Write }), 4, 1, "unknown"),
        ];
        cluster.Rest();
        cluster.Forwarding = Forwarding.Lost;
        SimRequest[] asked = SendAll(cluster, [cluster.Follower], [.. cases.Select(static one => one.Request)]);
        foreach ((int number, (ServerRequest request, int seconds, int copies, string text)) in cases.Index())
        {
            cluster.RequireError(asked[number], Duration.Seconds(seconds), request.IsWrite ? OutcomeUnknown : NoLeader, text);
            int sent = cluster.Asked.Count(one => (one.Message.Body as ForwardedRequest)?.Request == request);
            Require(sent == copies, $"{request} is sent {sent} times in {seconds} s, not {copies} times");
        }
    }

    // Nothing was sent, so even a write can be tried again at the next check.
    private static void WithRefusals(TrialCluster cluster)
    {
        cluster.Form();
        cluster.Rest();
        cluster.Forwarding = Forwarding.Refused;
        SimRequest asked = cluster.Send(cluster.Follower, cluster.Random.Chance(1, 2) ? Count : Note("note"));
        cluster.World.RunFor(Soon);
        cluster.Forwarding = Forwarding.Works;
        Duration check = Duration.Milliseconds(asked.Request.IsWrite ? 50 : 250);
        Require(cluster.ReplyTo<ServerReply>(asked, check + AtOnce) is not ErrorReply, "the request fails");
    }

    // Only a state on disk may take any time until its first part is read.
    private static void WithStuckMachines(TrialCluster cluster)
    {
        bool isOnDisk = cluster.Random.Chance(1, 2);
        cluster.Form(machine: isOnDisk ? static () => new DiskTallyMachine(Duration.Zero) : null);
        cluster.Rest();
        Array.ForEach(cluster.Servers, cluster.Stall);
        int server = cluster.Random.Chance(1, 2) ? Leader : cluster.Follower;
        Duration limit = cluster.Options.RequestTimeout;
        SimRequest[] asked = SendAll(cluster, [server], [Note("note"), Count, new SaveSnapshotRequest(Stale: false)]);
        cluster.RequireError(asked[0], limit, OutcomeUnknown);
        cluster.RequireError(asked[1], limit, NoLeader, "the state machine has not answered");
        if (!isOnDisk)
        {
            cluster.RequireError(asked[2], limit, NoLeader, "has not answered");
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
    private static void WithLongCheck(TrialCluster cluster)
    {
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

    private static void WithFailure(TrialCluster cluster)
    {
        cluster.Form();
        cluster.Forwarding = Forwarding.Lost;
        SimRequest[] asked = SendAll(cluster, [cluster.Follower], [Note("note"), Count]);
        cluster.World.FailNext(cluster.Follower, SimDiskFault.SyncFailure);
        cluster.Write();
        Require(cluster.ReplyTo<ErrorReply>(asked[0], AtOnce).Kind == OutcomeUnknown, "a sent write is reported as not done");
        Require(cluster.ReplyTo<ErrorReply>(asked[1], AtOnce).Kind == NoLeader, "a query is reported with an unknown outcome");
    }

    private static SimRequest[] SendAll(TrialCluster cluster, int[] servers, ServerRequest[] requests) =>
        [.. servers.SelectMany(server => requests.Select(request => cluster.Send(server, request)))];
}
