using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Checks that a read waits for exactly the messages and entries that it needs. Source: docs/guides/SERVICES.md, Reads.
/// </summary>
public sealed class ReadScriptTests
{
    [Theory]
    [Seeds]
    public void Queries_gather_at_a_follower(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form();
        cluster.Write();

        // The follower's request shows the leader that it has a majority, so one round trip is enough.
        RequireShared(cluster, queries: 1, requests: 1, Hop * 2);
        RequireShared(cluster, queries: 5, requests: 2, Hop * 4);

        // The next request does not wait for a lost one for longer than 10 ms.
        cluster.Forwarding = Forwarding.Lost;
        SimRequest lost = cluster.Send(cluster.Follower, Count);
        cluster.Forwarding = Forwarding.Works;
        RequireShared(cluster, queries: 5, requests: 1, Duration.Milliseconds(10) + (Hop * 2));
        cluster.ReplyTo<QueryReply>(lost, Duration.Zero);

        // The follower would learn of this commit only with the next heartbeat.
        cluster.Ask<SessionReply>(Leader, new OpenSessionRequest(Duration.Seconds(1)));
        RequireShared(cluster, queries: 1, requests: 1, Hop * 2);

        // Callers of the HTTP API share the next request while one is under way.
        SharedReaders readers = new(cluster.World.Parts, new GetRaftConfigurationRequest(Stale: false));
        int before = cluster.World.Requests.Count;
        for (int caller = 0; caller < 3; caller++)
        {
            readers.Read(new Draw(cluster.Random.NextUInt64()), cluster.Follower);
        }

        Assert.True(cluster.World.Requests.Count == before + 1, "callers that read at the same time do not share a request");
    }

    private static void RequireShared(TimedCluster cluster, int queries, int requests, Duration within)
    {
        cluster.Asked.Clear();
        SimRequest[] asked = [.. Enumerable.Range(0, queries).Select(_ => cluster.Send(cluster.Follower, Count))];
        cluster.Await(() => Array.TrueForAll(asked, static one => one.Reply is QueryReply), within + (Hop / 2),
            $"a follower does not answer {queries} queries");
        int sent = cluster.Asked.Count(static one => one.Message.Kind == ServerMessageKind.Forward);
        Assert.True(sent == requests, $"a follower sends {sent} requests for {queries} queries, not {requests}");
    }

    // A query waits for exactly the entries that it needs. Each query has another read index, and the follower gets one
    // entry after the other.
    [Theory]
    [Seeds]
    public void A_follower_with_queries_is_behind(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with { AppendEntriesMax = 1 });
        cluster.Loses = cluster.EntriesAfter(cluster.Write(), cluster.Follower);
        List<(LogIndex Index, SimRequest Query)> asked = [];
        for (int i = 0; i < 3; i++)
        {
            asked.Add((cluster.Write(), cluster.Send(cluster.Follower, Count)));
            cluster.World.RunFor(AtOnce);
        }

        foreach ((LogIndex index, SimRequest query) in asked[..2])
        {
            Assert.True(!query.IsOver, $"a follower without index {index} answers with {query.Reply}");
            cluster.Loses = cluster.EntriesAfter(index, cluster.Follower);
            cluster.ReplyTo<QueryReply>(query, Soon);
        }

        ErrorReply error = cluster.ReplyTo<ErrorReply>(asked[2].Query, cluster.Options.RequestTimeout + Soon);
        Assert.True(
            error.Text.Contains("has not caught up", StringComparison.Ordinal), $"a follower that is behind gives {error}");
    }

    // A query sees all committed commands. Committed entries are handed out only as fast as they are applied. The
    // configuration and a read index need none.
    [Theory]
    [Seeds]
    public void A_leader_with_queries_has_a_backlog(ulong seed)
    {
        TimedCluster cluster = new(seed);
        const int Notes = 40;
        cluster.Form(static options => options with { LogMemoryBytes = 4 << 10 });
        cluster.World.At(Leader).ApplyMean = Duration.Milliseconds(20);
        LogIndex last = cluster.World.Status(Leader).LastIndex + Notes;
        for (int i = 0; i < Notes; i++)
        {
            cluster.Send(Leader, Note(new string('x', 200)));
        }

        cluster.Await(() => cluster.World.Status(Leader).Commit == last, Soon, "the commands are not committed");
        SimRequest query = cluster.Send(Leader, Count);
        cluster.Ask<RaftConfigurationReply>(Leader, new GetRaftConfigurationRequest(Stale: false));
        cluster.Ask<QueryReply>(cluster.Follower, Count);
        int seen = CountingMachine.CountIn(cluster.ReplyTo<QueryReply>(query, cluster.Options.RequestTimeout).Result);
        Assert.True(seen == Notes, $"a query sees {seen} of {Notes} committed commands");
    }

    // The job's confirmations must not end the lease. Without them, its leadership session ends exactly at the time that it was
    // given.
    [Theory]
    [Seeds]
    public void A_leader_with_a_lease_runs_a_job(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static options => options with { ReadLease = true });
        Job job = new();
        cluster.World.Parts.Calls.RequestLeadershipSession(Leader, job);
        for (int i = 0; i < 20; i++)
        {
            cluster.ReplyTo<QueryReply>(cluster.Send(Leader, Count), Hop / 2);
            cluster.World.RunFor(AtOnce);
        }

        cluster.Loses = static (_, _, _) => true;
        cluster.Await(() => !job.IsActive, cluster.Options.ElectionTimeout, "a tenure without a majority does not end");
        MonoTime now = cluster.World.At(Leader).TimeAt(cluster.World.Parts.Timeline.Now);
        Assert.True(now == job.Until, $"a tenure until {job.Until} ends at {now}");
    }

    [Theory]
    [Seeds]
    public void Queries_fail(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(servers: 1);
        cluster.Write();
        cluster.MachineOf(Leader).CannotSave = true;
        (ServerRequest Request, string Cause)[] cases =
        [
            (CountingMachine.SlowFailure, "the query is too hard"), (CountingMachine.LateEvent, "only during Apply and Wake"),
            (new SaveSnapshotRequest(Stale: false), "the state is locked"),
        ];
        foreach ((ServerRequest request, string cause) in cases)
        {
            ErrorReply error = cluster.ReplyTo<ErrorReply>(cluster.Send(Leader, request), cluster.Options.RequestTimeout);
            Assert.True(error.Kind == ServerErrorKind.Refused && error.Text.Contains(cause, StringComparison.Ordinal),
                $"the state machine fails because {cause}, but the caller gets {error}");
        }

        cluster.RequireNotes(1);
    }

    private sealed class Job : ILeadershipSessionHolder
    {
        public bool IsActive { get; private set; } = true;

        public MonoTime Until { get; private set; }

        public void Begin(ulong fencingToken, MonoTime expiresAt) => Until = expiresAt;

        public void Extend(MonoTime expiresAt) => Until = expiresAt;

        public void End() => IsActive = false;
    }
}
