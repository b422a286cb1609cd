using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks join replies against the responses that the server received. An address may count as joined only if a server there
/// accepted, and must count if nothing rejected the join. Without a warning, both servers are in the configuration. The
/// server aborts before the timeout only on a rejection. Source: docs/HTTP_API.md, "Join".
/// </summary>
internal sealed class JoinAnswers : IJudge
{
    private readonly List<Join> _joins = [];

    /// <inheritdoc/>
    public string Name => "join-answers";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Taken(TakenRequest taken)
    {
        _joins.RemoveAll(static join => !join.Taken.IsOpen);
        _joins.Add(new Join(taken));
    }

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        if (envelope.Message.Kind != ServerMessageKind.Announcement)
        {
            return;
        }

        foreach (Join join in _joins)
        {
            if (join.Taken.Server.Number == server && join.Taken.IsOpen)
            {
                join.Hear(envelope, (Announcement)envelope.Message.Body!);
            }
        }
    }

    /// <inheritdoc/>
    public string? Decided(TakenRequest taken, ServerReply reply)
    {
        HasJudged = true;
        Join join = _joins.Find(one => one.Taken == taken)!;
        (int joined, string error, string warning) = (JoinReply)reply;
        ServerAddress[] asked = [.. ((JoinRequest)taken.Request).Addresses.Distinct()];
        int accepted = asked.Count(address => join.Accepted.Exists(answer => answer.Address == address));
        bool mayFail = join.HasObjection || asked.Contains(taken.Server.Options.Address);
        bool isComplete = joined == asked.Length && warning.Length == 0;
        if (error.Length > 0 != (joined == 0 && !isComplete) || (joined > 0 && !isComplete) != warning.Length > 0)
        {
            return $"its error and its warning do not fit {joined} of {asked.Length} addresses";
        }

        if (joined > accepted || (joined < accepted && !mayFail))
        {
            return $"it counts {joined} servers, and {accepted} have accepted";
        }

        if (!isComplete)
        {
            return taken.IsLate || (mayFail && joined < asked.Length) ? null : "there is time left, and nothing rejected it";
        }

        // The last pending address completed at this moment, so the current status applies.
        RaftStatus now = taken.Status;
        bool isAdmitted = !now.Leader.IsNone && now.Configuration.Contains(now.Self) && join.Accepted.Exists(answer =>
            asked.Contains(answer.Address) && now.Configuration.TryFind(answer.Id, out ConfiguredServer server)
            && server.Disk == answer.Disk);
        return isAdmitted || joined == 0 ? null : "the two servers are not in one cluster with a leader";
    }

    private sealed class Join(TakenRequest taken)
    {
        public TakenRequest Taken => taken;

        public List<PeerIdentity> Accepted { get; } = [];

        /// <summary>Whether any received message may prevent the join. A server that has not started receives none.</summary>
        public bool HasObjection { get; private set; } = !taken.Server.IsObserved || taken.Committed == LogIndex.Zero;

        public void Hear(in Envelope envelope, Announcement heard)
        {
            ServerNode node = taken.Server.Node!;
            bool isForeign = !string.Equals(heard.Region, taken.Server.Options.Region, StringComparison.Ordinal)
                || (!heard.IsEmpty && taken.Before.LastIndex > LogIndex.Zero && envelope.Cluster != node.Cluster);
            bool isItself = node.IsStarted && envelope.From == node.Id;
            bool isAnswer = !heard.AskedAt.IsNone;
            bool accepts = isAnswer && !isForeign && !isItself && heard.Rejection.Length == 0;
            HasObjection |= isItself || heard.Intent == JoinIntent.Unknown || (isAnswer && (!accepts || heard.IsEmpty));
            if (accepts)
            {
                Accepted.Add(new PeerIdentity(heard.AskedAt, envelope.From, envelope.FromDisk));
            }
        }
    }
}
