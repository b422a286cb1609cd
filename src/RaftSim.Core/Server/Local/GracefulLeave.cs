namespace RaftSim.Server;

/// <summary>Tracks whether this server is leaving its cluster permanently.</summary>
internal sealed class GracefulLeave(ThisServer self, Reporter events)
{
    /// <summary>Whether the server is leaving. It must not announce itself then, or the leader would admit it again.</summary>
    public bool IsInProgress { get; private set; }

    /// <summary>Whether the leader has removed the server, so that it stops.</summary>
    public bool IsDone { get; private set; }

    /// <summary>Starts leaving, and returns the removal request to send to the leader.</summary>
    public RemoveServerRequest Begin()
    {
        IsInProgress = true;
        return new RemoveServerRequest(self.Id.Value, null);
    }

    /// <summary>Maps the leader's reply to the client's reply. An earlier request may have removed the server already.</summary>
    public ServerReply Complete(ServerReply reply)
    {
        if (reply is not (DoneReply or ErrorReply { Kind: ServerErrorKind.NotFound }))
        {
            // If the server was in fact removed, it rejoins. So it is never left running without a cluster.
            IsInProgress = false;
            return reply;
        }

        IsDone = true;
        events.Raise(ServerEventKind.Membership, new(EventAction.LeaveCluster, EventPhase.Done),
            $"{self.Options.Name} has left the cluster {self.Cluster} permanently and is stopping");
        return new DoneReply();
    }
}
