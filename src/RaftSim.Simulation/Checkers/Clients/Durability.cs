using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that an acknowledged write is never lost: it was committed when its client got the reply, and every later leader
/// has it in its log.
/// </summary>
internal sealed class Durability(CommitHistory history) : IChecker
{
    /// <inheritdoc/>
    public string Name => "durability";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>The highest index that was acknowledged to a client.</summary>
    public LogIndex LastAcknowledged { get; private set; }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        if (observation.Reply is not CommandReply reply)
        {
            return;
        }

        if (reply.Index > history.Last)
        {
            throw new ViolationException(Name, $"server {observation.Server} acknowledged a write at index {reply.Index}, but "
                + $"nothing after {history.Last} is committed");
        }

        LastAcknowledged = LogIndex.Max(LastAcknowledged, reply.Index);
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        // If the write was committed in an earlier term, a new leader without it has lost it.
        LogIndex index = LastAcknowledged;
        if (!observation.BecameLeader || index == LogIndex.Zero || history.CommittedIn(index) >= observation.Now.Term)
        {
            return;
        }

        HasJudged = true;
        if (!ContainsCommitted(observation.Log, index))
        {
            throw LostWrite(observation.Server, observation.Log);
        }
    }

    /// <inheritdoc/>
    public void Ended(int server, in RaftStatus status, ReplicaLog log)
    {
        // A leader that was paused may not know yet that a later one has committed more.
        bool isLater = status.Role == RaftRole.Leader && history.CommittedIn(LastAcknowledged) <= status.Term;
        if (isLater && !ContainsCommitted(log, LastAcknowledged))
        {
            throw LostWrite(server, log);
        }
    }

    private bool ContainsCommitted(ReplicaLog log, LogIndex index) =>
        log.LastIndex >= index && log.HashAt(index) == history.HashAt(index);

    private ViolationException LostWrite(int server, ReplicaLog log) => new(Name, $"server {server} leads, but an acknowledged "
        + $"write is lost: {history.FirstDifference(log, LastAcknowledged)}");
}
