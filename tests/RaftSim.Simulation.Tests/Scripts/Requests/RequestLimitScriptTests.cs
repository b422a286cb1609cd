using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Lets as many callers wait as a server allows. One more is refused as busy: by the host, or by the server if callers have given
/// up. Watches and other requests have separate limits.
/// </summary>
public sealed class RequestLimitScriptTests
{
    private const int Limit = 65_536;

    [Theory]
    [Seeds(1, 10)]
    public void Too_many_callers_wait_for_an_index(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(servers: 1);
        WaitForIndexRequest applied = new(cluster.Write());
        Fill(cluster, new WaitForIndexRequest(applied.Index + 1_000), applied);
        cluster.RequireNotes(1);
    }

    // One caller beyond the limit is refused as busy. The queries are still pending in the state machine when they time out.
    [Theory]
    [Seeds(1, 10)]
    public void Too_many_callers_wait_for_a_state_machine(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with { RequestTimeout = Duration.Milliseconds(250) });
        cluster.Rest();
        cluster.Stall(Leader);
        LogIndex last = cluster.World.Status(Leader).LastIndex;
        QueryRequest query = new(default, Stale: true);
        Fill(cluster, query, new GetAgentRequest());
        cluster.Ask<WatchReply>(Leader, new WaitForIndexRequest(LogIndex.Zero));
        Assert.True(cluster.Ask<ErrorReply>(cluster.Follower, Note("note")) is { Kind: ServerErrorKind.Busy, Forwarded: true },
            "a busy leader does not refuse a forwarded write");

        // The world would search this list for each reply.
        cluster.World.At(Leader).PendingRequests.Clear();
        cluster.World.RunFor(cluster.Options.RequestTimeout);
        cluster.RequireError(cluster.Send(Leader, query), Duration.Zero, ServerErrorKind.Busy, "waiting for the state machine");
        Assert.True(cluster.World.Status(Leader).LastIndex == last, "a refused write is in the log");
    }

    // The leader's own callers have used up its budget, so it refuses those of a follower, but not their small requests.
    [Theory]
    [Seeds(1, 3)]
    public void Too_many_bytes_wait_for_a_leader(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with { RequestBytesMax = 100_000 });
        cluster.Rest();
        ProposeRequest large = Note(new('x', 100_000));
        LogIndex last = cluster.Write();
        cluster.Loses = cluster.EntriesAfter(last, 1, 2);
        SimRequest waiting = cluster.Send(Leader, large);
        cluster.World.RunFor(AtOnce);

        Assert.True(cluster.Ask<ErrorReply>(cluster.Follower, large) is { Kind: ServerErrorKind.Busy, Forwarded: true });

        cluster.Loses = null;
        cluster.ReplyTo<CommandReply>(waiting, Duration.Seconds(2));
        cluster.Ask<CommandReply>(cluster.Follower, large);
        cluster.RequireNotes(3);
    }

    [Theory]
    [Seeds(1, 3)]
    public void A_query_that_has_timed_out_counts_until_the_state_machine_has_run_it(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with { RequestTimeout = Duration.Milliseconds(250), RequestBytesMax = 100_000 });
        cluster.Rest();
        QueryRequest large = new(new byte[100_000], Stale: true);
        cluster.Ask<QueryReply>(Leader, large);
        cluster.Ask<QueryReply>(Leader, large);
        cluster.Stall(Leader);

        ErrorReply late = cluster.ReplyTo<ErrorReply>(cluster.Send(Leader, large), Duration.Seconds(1));
        Assert.Equal(ServerErrorKind.NoLeader, late.Kind);

        cluster.RequireError(cluster.Send(Leader, large), Duration.Zero, ServerErrorKind.Busy, "bytes are already waiting");
    }

    // The last request would be answered at once.
    private static void Fill(TimedCluster cluster, ServerRequest waiting, ServerRequest last)
    {
        SimRequest latest = cluster.Send(Leader, waiting);
        for (int i = 1; i < Limit; i++)
        {
            latest = cluster.World.Request(Leader, waiting);
        }

        Assert.True(!latest.IsOver, $"caller {Limit} gets {latest.Reply}");
        SimHost host = cluster.World.Parts.Clients.Hosts[Leader];
        Assert.True(host.RejectionReason(last)?.Kind == ServerErrorKind.Busy, $"the host takes more than {Limit} callers");
        Assert.True(
            host.RejectionReason(last is WaitRequest ? Count : new WatchRequest(default)) is null, "watches share their limit");
        host.StopWaiting(latest);
        Assert.True(host.RejectionReason(last) is null, "the host keeps the place of a caller that has given up");
        cluster.RequireError(cluster.Send(Leader, last), Duration.Zero, ServerErrorKind.Busy);
    }
}
