using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>One request of a server for its own removal.</summary>
/// <param name="Removal">The request to send to the leader.</param>
/// <param name="AddedAt">The index of the server's admission, as far as it knew when the attempt began.</param>
/// <param name="IsRetry">Whether an earlier attempt has removed the server.</param>
internal sealed record LeaveAttempt(RemoveServerRequest Removal, LogIndex AddedAt, bool IsRetry);

/// <summary>Tracks whether this server is leaving its cluster.</summary>
internal sealed class GracefulLeave(ThisServer self, Reporter events)
{
    /// <summary>Whether the server is leaving. It does not announce itself then, or the leader would report it.</summary>
    public bool IsInProgress { get; private set; }

    /// <summary>Whether the leader has removed the server, so that it stops.</summary>
    public bool IsDone { get; private set; }

    private LogIndex AddedAt =>
        self.Raft.LatestConfiguration.TryFind(self.Id, out ConfiguredServer entry) ? entry.AddedAt : LogIndex.Zero;

    /// <summary>Starts leaving.</summary>
    public LeaveAttempt Begin(bool isRetry)
    {
        IsInProgress = true;
        return new(new(self.Id.Value, null), AddedAt, isRetry);
    }

    /// <summary>
    /// Whether a reply reports a removal that another admission may have undone, so that the server must not stop. A delayed
    /// announcement causes such an admission, and the server may be a voter again when a delayed reply arrives.
    /// </summary>
    public bool IsOutdated(LeaveAttempt attempt, ServerReply reply) =>
        ReportsRemoval(reply) && AddedAt != LogIndex.Zero && AddedAt != attempt.AddedAt;

    /// <summary>Maps the leader's reply to the client's reply.</summary>
    public ServerReply Complete(ServerReply reply)
    {
        if (!ReportsRemoval(reply))
        {
            // If the server was in fact removed, it learns that from the leader, and says so.
            IsInProgress = false;
            return reply;
        }

        IsDone = true;
        events.Raise(ServerEventKind.Membership, new(EventAction.LeaveCluster, EventPhase.Done),
            $"{self.Options.Name} has left the cluster {self.Cluster} and is stopping");
        return new DoneReply();
    }

    // An earlier request may have removed the server already.
    private static bool ReportsRemoval(ServerReply reply) => reply is DoneReply or ErrorReply { Kind: ServerErrorKind.NotFound };
}
