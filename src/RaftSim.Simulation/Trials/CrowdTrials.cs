using RaftSim.Server;
using static RaftSim.Simulation.Trials.TrialCluster;

namespace RaftSim.Simulation.Trials;

/// <summary>
/// Lets as many callers wait as a server allows. One more is refused as busy: by the host, or by the server if callers have given
/// up. Watches and other requests have separate limits.
/// </summary>
internal static class CrowdTrials
{
    private const int Limit = 65_536;

    public static Trial[] All =>
    [
        new("too many callers wait for an index", 19, CrowdWaits),
        new("too many callers wait for a state machine", 12, CrowdQueries),
    ];

    private static void CrowdWaits(TrialCluster cluster)
    {
        cluster.Form(servers: 1);
        WaitForIndexRequest applied = new(cluster.Write());
        Fill(cluster, new WaitForIndexRequest(applied.Index + 1_000), applied);
        cluster.RequireNotes(1);
    }

    // The state machine still owes its answers when the callers' time is up.
    private static void CrowdQueries(TrialCluster cluster)
    {
        cluster.Form(static options => options with { RequestTimeout = Duration.Milliseconds(250) });
        cluster.Rest();
        cluster.Stall(Leader);
        LogIndex last = cluster.World.Status(Leader).LastIndex;
        QueryRequest query = new(default, Stale: true);
        Fill(cluster, query, new GetAgentRequest());
        cluster.Ask<WatchReply>(Leader, new WaitForIndexRequest(LogIndex.Zero));
        Require(cluster.Ask<ErrorReply>(cluster.Follower, Note("note")) is { Kind: ServerErrorKind.Busy, Forwarded: true },
            "a busy leader does not refuse a forwarded write");

        // The world would search this list for each reply.
        cluster.World.At(Leader).Open.Clear();
        cluster.World.RunFor(cluster.Options.RequestTimeout);
        cluster.RequireError(cluster.Send(Leader, query), Duration.Zero, ServerErrorKind.Busy, "waiting for the state machine");
        Require(cluster.World.Status(Leader).LastIndex == last, "a refused write is in the log");
    }

    // The last request would be answered at once.
    private static void Fill(TrialCluster cluster, ServerRequest waiting, ServerRequest last)
    {
        SimRequest latest = cluster.Send(Leader, waiting);
        for (int i = 1; i < Limit; i++)
        {
            latest = cluster.World.Request(Leader, waiting);
        }

        Require(!latest.IsOver, $"caller {Limit} gets {latest.Reply}");
        SimHost host = cluster.World.Callers.Hosts[Leader];
        Require(host.Objection(last)?.Kind == ServerErrorKind.Busy, $"the host takes more than {Limit} callers");
        Require(host.Objection(last is WaitRequest ? Count : new WatchRequest(default)) is null, "watches share their limit");
        host.End(latest);
        Require(host.Objection(last) is null, "the host keeps the place of a caller that has given up");
        cluster.RequireError(cluster.Send(Leader, last), Duration.Zero, ServerErrorKind.Busy);
    }
}
