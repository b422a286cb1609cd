using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Keeps servers whose committed entries a recovery has replaced out of the recovered cluster, and tells the operator why.
/// <see cref="RecoveryTerms"/> has the invariants.
/// </summary>
internal sealed class RecoveryGuard(
    ThisServer self, Reporter events, Shutdown shutdown, Announcer announcer, MembershipReasons reasons)
{
    /// <summary>
    /// Refuses the sender of an announcement if this server's log lacks its last committed entry. A member is told to stop,
    /// because a leader would otherwise keep sending it entries that it can never accept.
    /// </summary>
    public bool RefuseIfReplaced(in Envelope envelope, Announcement announcement)
    {
        // A follower leaves this to its leader, whose snapshot may still replace the sender's state. A leader
        // refuses the admission of a server that the recovery has removed, whatever its entries are.
        bool isFollowing = !self.Raft.Leader.IsNone && self.Raft.Role != RaftRole.Leader;
        if (isFollowing || !HasReplaced(announcement.Committed)
            || (self.Raft.Role == RaftRole.Leader && self.IsRemovedByRecovery(envelope, announcement)))
        {
            return false;
        }

        string text = DescribeCause(announcement.Name);
        events.ReportRefusal(EventAction.AddServer, ReasonCode.StateDiffers, $"{text}: it is not admitted", envelope.From);
        reasons.Record(MembershipReasonKind.Stranger, envelope.FromAddress, ReasonCode.StateDiffers, text);
        if (self.Raft.Configuration.TryFind(envelope.From, out ConfiguredServer server) && server.Disk == envelope.FromDisk
            && !self.Raft.IsRemovedInRecoveredLog(server.Id))
        {
            announcer.RequireStop(envelope, announcement.Committed.Index);
        }
        else
        {
            announcer.Respond(envelope, announcement, text, ReasonCode.StateDiffers);
        }

        return true;
    }

    /// <summary>Stops this server if an announcement requires that, unless a snapshot has replaced its state meanwhile.</summary>
    public bool StopIfRequired(Announcement announcement)
    {
        if (announcement.ReplacedCommit == LogIndex.Zero || announcement.ReplacedCommit != self.Raft.CommitPosition?.Index)
        {
            return false;
        }

        Stop();
        return true;
    }

    /// <summary>Reports a leader whose term lies before a recovery that this server knows of.</summary>
    public void ReportIfLostLeader(in Envelope envelope)
    {
        ref readonly RaftMessage message = ref envelope.Message.Raft;
        if (message is { Kind: RaftMessageKind.Heartbeat, Term.Value: > 0 }
            && RecoveryTerms.SpansRecovery(message.Term, self.Raft.Term))
        {
            ReportSplit(envelope, $"{envelope.FromAddress} has missed a recovery, and leads a second cluster with the same id");
        }
    }

    /// <summary>Reports a sender whose log has a recovery that this server's leader has missed.</summary>
    /// <param name="envelope">Its inquiry, or its stats.</param>
    /// <param name="name">Its name.</param>
    /// <param name="logTerm">The term of an entry in its log.</param>
    public void ReportIfRecovered(in Envelope envelope, string name, Term logTerm)
    {
        if (!self.Raft.Leader.IsNone && RecoveryTerms.SpansRecovery(self.Raft.Term, logTerm))
        {
            ReportSplit(envelope, DescribeRecovered(name, envelope.FromAddress));
        }
    }

    /// <summary>Describes a recovered server to the operator of a cluster that has missed the recovery.</summary>
    public static string DescribeRecovered(string name, ServerAddress address) =>
        $"{name} at {address} has the log of a recovery that this cluster has missed, so there are two clusters with the same id";

    /// <summary>Describes why a server cannot return with its data.</summary>
    public static string DescribeRemoval(string name, ServerAddress address) =>
        $"{name} at {address} was removed by a recovery, and its data directory may have writes that the others lack";

    /// <summary>Stops this server, because a recovery has replaced its own committed entries.</summary>
    public void Stop()
    {
        string remedy = DataRemedies.ForReplacedEntries(self.Options.Address);
        shutdown.Fail($"{DescribeCause(self.Options.Name)}. {remedy}");
    }

    private static string DescribeCause(string name) =>
        $"the data directory of {name} has writes that the others lack, because a recovery has replaced its committed entries";

    private void ReportSplit(in Envelope envelope, string text)
    {
        events.ReportRefusal(EventAction.AcceptMessage, ReasonCode.OtherCluster, text, envelope.From);
        reasons.Record(MembershipReasonKind.Split, envelope.FromAddress, ReasonCode.OtherCluster, text);
    }

    // A recovered log has all the earlier entries that its cluster will ever have, so no leader is needed for this.
    private bool HasReplaced(LogPosition committed)
    {
        IConsensus raft = self.Raft;
        if (!RecoveryTerms.SpansRecovery(committed.Term, raft.Status.LastTerm))
        {
            return false;
        }

        // A newer snapshot replaces the whole state, but is sent only if the logs have no entry in common.
        bool needsSnapshot =
            committed.Index <= raft.LogStart.Index || RecoveryTerms.SpansRecovery(committed.Term, raft.LogStart.Term);
        if (needsSnapshot && raft.SnapshotEnd.Index > committed.Index)
        {
            return false;
        }

        return committed.Index > raft.LastIndex || !raft.IsOfTerm(committed.Index, committed.Term);
    }
}
