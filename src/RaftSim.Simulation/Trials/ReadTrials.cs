using RaftSim.Server;
using static RaftSim.Simulation.Trials.TrialCluster;

namespace RaftSim.Simulation.Trials;

/// <summary>
/// Checks that a read waits for exactly the messages and entries that it needs. Source: docs/SERVICES.md, Reads.
/// </summary>
internal static class ReadTrials
{
    public static Trial[] All =>
    [
        new("queries gather at a follower", 50, Gather),
        new("a follower with queries is behind", 40, CatchUp),
        new("a leader with queries has a backlog", 50, PassBacklog),
        new("a leader with a lease runs a job", 40, RunJob),
        new("queries fail", 30, Fail),
    ];

    private static void Gather(TrialCluster cluster)
    {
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
        SharedReaders readers = new(cluster.World, new GetRaftConfigurationRequest(Stale: false));
        int before = cluster.World.Requests.Count;
        for (int caller = 0; caller < 3; caller++)
        {
            readers.Read(new Draw(cluster.Random.NextUInt64()), cluster.Follower);
        }

        Require(cluster.World.Requests.Count == before + 1, "callers that read at the same time do not share a request");
    }

    private static void RequireShared(TrialCluster cluster, int queries, int requests, Duration within)
    {
        cluster.Asked.Clear();
        SimRequest[] asked = [.. Enumerable.Range(0, queries).Select(_ => cluster.Send(cluster.Follower, Count))];
        cluster.Await(() => Array.TrueForAll(asked, static one => one.Reply is QueryReply), within + (Hop / 2),
            $"a follower does not answer {queries} queries");
        int sent = cluster.Asked.Count(static one => one.Message.Kind == ServerMessageKind.Forward);
        Require(sent == requests, $"a follower sends {sent} requests for {queries} queries, not {requests}");
    }

    // Each query has another read index, and the follower gets one entry after the other.
    private static void CatchUp(TrialCluster cluster)
    {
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
            Require(!query.IsOver, $"a follower without index {index} answers with {query.Reply}");
            cluster.Loses = cluster.EntriesAfter(index, cluster.Follower);
            cluster.ReplyTo<QueryReply>(query, Soon);
        }

        ErrorReply error = cluster.ReplyTo<ErrorReply>(asked[2].Query, cluster.Options.RequestTimeout + Soon);
        Require(error.Text.Contains("has not caught up", StringComparison.Ordinal), $"a follower that is behind gives {error}");
    }

    // Committed entries are handed out only as fast as they are applied. The configuration and a read index need none.
    private static void PassBacklog(TrialCluster cluster)
    {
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
        int seen = TrialMachine.CountIn(cluster.ReplyTo<QueryReply>(query, cluster.Options.RequestTimeout).Result);
        Require(seen == Notes, $"a query sees {seen} of {Notes} committed commands");
    }

    // The job's confirmations must not end the lease. Without them, its tenure ends exactly at the time that it was given.
    private static void RunJob(TrialCluster cluster)
    {
        cluster.Form(static options => options with { ReadLease = true });
        Job job = new();
        cluster.World.WantTenure(Leader, job);
        for (int i = 0; i < 20; i++)
        {
            cluster.ReplyTo<QueryReply>(cluster.Send(Leader, Count), Hop / 2);
            cluster.World.RunFor(AtOnce);
        }

        cluster.Loses = static (_, _, _) => true;
        cluster.Await(() => !job.IsInterested, cluster.Options.ElectionTimeout, "a tenure without a majority does not end");
        MonoTime now = cluster.World.At(Leader).TimeAt(cluster.World.Timeline.Now);
        Require(now == job.Until, $"a tenure until {job.Until} ends at {now}");
    }

    // A failure affects only its caller.
    private static void Fail(TrialCluster cluster)
    {
        cluster.Form(servers: 1);
        cluster.Write();
        cluster.MachineOf(Leader).CannotSave = true;
        (ServerRequest Request, string Cause)[] cases =
        [
            (TrialMachine.SlowFailure, "the query is too hard"), (TrialMachine.LateEvent, "only during Apply and Wake"),
            (new SaveSnapshotRequest(Stale: false), "the state is locked"),
        ];
        foreach ((ServerRequest request, string cause) in cases)
        {
            ErrorReply error = cluster.ReplyTo<ErrorReply>(cluster.Send(Leader, request), cluster.Options.RequestTimeout);
            Require(error.Kind == ServerErrorKind.Refused && error.Text.Contains(cause, StringComparison.Ordinal),
                $"the state machine fails because {cause}, but the caller gets {error}");
        }

        cluster.RequireNotes(1);
    }

    private sealed class Job : ITenureHolder
    {
        public bool IsInterested { get; private set; } = true;

        public MonoTime Until { get; private set; }

        public void Begin(ulong fencingNumber, MonoTime until) => Until = until;

        public void Extend(MonoTime until) => Until = until;

        public void End() => IsInterested = false;
    }
}
