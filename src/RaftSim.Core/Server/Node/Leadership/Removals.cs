using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

// A leader removes a server from the Raft configuration for one of four reasons, and only through this class:
//
// 1. An operator requests it, or the server itself leaves (Remove). A voter is removed only if a majority of the remaining voters
//    has responded since the request. With "only if failed", the server must be unresponsive for an election timeout after the
//    request, or already be marked as failed.
// 2. It has failed, and autopilot cleans up (RemoveDead). A server has failed when it has not responded to the leader for the
//    failure timeout. With CleanupDeadServers, the next round removes failed non-voters, then failed voters while MinQuorum
//    voters remain, and fewer than half of the voters in one round. Redundancy zones and upgrades may exempt a server.
//    AutopilotEngine.PruneDeadServers computes this. Only this case waits for the prune delay.
// 3. It has failed, and a server with its id, address or name requests admission (TryReplace).
// 4. It has failed, and another member has moved to its address (TryEvictAddressOwner).
//
// In case 1, the removal is permanent: the server is readmitted only if an operator asks it to join. In the other cases, it is
// recorded as temporarily removed (Configuration.Absent), and is readmitted when it returns.
// Without a leader, servers can be removed only by an operator's offline recovery: MembershipRecovery.

/// <summary>Decides when a server is removed from the Raft configuration, on the leader.</summary>
internal sealed class Removals(ThisServer self, MemberDirectory members, ClientRequests clients, ConfigurationChanges changes)
{
    // The latest request whose removal was proposed.
    private PendingRequest? _proposed;

    /// <summary>
    /// Replies to a committed removal whose entry has not reached the applier yet, because the state machine lags.
    /// </summary>
    public void ReplyIfCommitted()
    {
        if (_proposed is { Stage: PendingStage.Proposed } pending && pending.Term == self.Raft.Term
            && pending.Index <= self.Raft.Commit)
        {
            clients.Complete(pending, new DoneReply());
        }
    }

    /// <summary>Executes a request to remove a server, leaves it waiting, or refuses it.</summary>
    public void Remove(PendingRequest pending, RemoveServerRequest request, MonoTime now)
    {
        if (!ServerLookup.TryFind(self.Raft.Configuration, request.Id, request.Address, out ConfiguredServer server))
        {
            // Until its removal is committed, the server is still a member: another leader may have it in its configuration.
            if (ServerLookup.TryFind(self.Raft.SettledConfiguration, request.Id, request.Address, out _))
            {
                pending.BlockedReason = ProposeErrors.Of(ProposeResult.ChangePending);
                return;
            }

            // An operator permanently removes a server that autopilot has temporarily removed.
            if (request.Id is { Length: > 0 } id && self.Raft.Configuration.FindAbsent(new(id)) is not null)
            {
                RemoveOnRequest(pending, new ServerId(id), now);
                return;
            }

            clients.Complete(pending, ServerLookup.NotFound(request.Id, request.Address));
        }
        else if (QuorumLossReason(pending, server) is { } reason)
        {
            pending.BlockedReason = reason;
        }
        else if (!request.OnlyFailed || TryConfirmFailure(pending, server, now))
        {
            RemoveOnRequest(pending, server.Id, now);
        }
    }

    /// <summary>Removes a server that autopilot has chosen.</summary>
    public ProposeOutcome RemoveDead(ServerId server, MonoTime now) => changes.Propose(TemporaryRemoval(server), now);

    /// <summary>
    /// Returns a joining server's predecessor: the configured server with the same id, address or name. If there are several, a
    /// live one is preferred: it blocks the admission, so the others must not be removed.
    /// </summary>
    public ConfiguredServer? FindPredecessor(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        ConfiguredServer? predecessor = null;
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            // After a restart of all servers, only the peer list names an initial peer that has stayed down.
            string? name = members.NameOf(server) is { Length: > 0 } known ? known : members.Names.NameInPeerList(server.Address);
            bool isSame = server.Id == envelope.From || server.Address.IsSameAs(envelope.FromAddress)
                || string.Equals(name, announcement.MemberName, StringComparison.Ordinal);
            if (isSame && (predecessor is null || members.IsAlive(server, now)))
            {
                predecessor = server;
            }
        }

        return predecessor;
    }

    /// <summary>
    /// Removes the predecessor of the joining server, which <paramref name="joiner"/> describes. Returns false if the
    /// predecessor is alive, and therefore stays.
    /// </summary>
    public bool TryReplace(in ConfiguredServer server, in Envelope envelope, string joiner, MonoTime now)
    {
        if (members.IsAlive(server, now))
        {
            return false;
        }

        ReasonCode reason = ConflictKind(server, envelope);
        string text = reason == ReasonCode.NewAddress
            ? $"{server.Id} is removed at {server.Address}: it returns as {joiner}"
            : $"{server.Id} is removed: {joiner} replaces it with another data directory";
        changes.TryPropose(
            TemporaryRemoval(server.Id), envelope.From, now, new(EventAction.ReplaceServer, EventPhase.Issued, reason), text);
        return true;
    }

    /// <summary>Returns which part of its identity the sender of a message shares with its predecessor.</summary>
    public static ReasonCode ConflictKind(in ConfiguredServer predecessor, in Envelope envelope)
    {
        if (predecessor.Id == envelope.From)
        {
            return predecessor.Disk == envelope.FromDisk ? ReasonCode.NewAddress : ReasonCode.SameIdNewFolder;
        }

        return predecessor.Address.IsSameAs(envelope.FromAddress) ? ReasonCode.SameAddress : ReasonCode.SameName;
    }

    /// <summary>
    /// Removes a failed server whose address now belongs to another member. It would otherwise block the configuration change
    /// with the new addresses of all others. If it returns, it is re-added.
    /// </summary>
    public bool TryEvictAddressOwner(IReadOnlyList<ServerMove> moves, MonoTime now)
    {
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            ServerMove incoming = moves.FirstOrDefault(move => move.Address.IsSameAs(server.Address));
            if (!incoming.Server.IsNone && !members.IsAlive(server, now) && moves.All(move => move.Server != server.Id))
            {
                return changes.TryPropose(
                    TemporaryRemoval(server.Id), server.Id, now,
                    new(EventAction.ReplaceServer, EventPhase.Issued, ReasonCode.SameAddress),
                    $"{server.Id} is removed: {incoming.Server} has moved to its address, {server.Address}");
            }
        }

        return false;
    }

    private static ConfigurationChange TemporaryRemoval(ServerId server) =>
        new(ConfigurationChangeKind.Remove, server) { MayReturn = true };

    private void RemoveOnRequest(PendingRequest pending, ServerId server, MonoTime now)
    {
        ProposeOutcome outcome = changes.Propose(new(ConfigurationChangeKind.Remove, server), now, isRequested: true);
        switch (outcome.Result)
        {
            case ProposeResult.Accepted:
                clients.Pending.MarkProposed(pending, outcome.First, outcome.Term);
                _proposed = pending;
                break;
            case ProposeResult.ChangePending or ProposeResult.NoCommitThisTerm or ProposeResult.NotLeader
                or ProposeResult.TransferInProgress:
                // The request waits, because nothing was done, and the change may be possible in a moment.
                pending.BlockedReason = outcome.Result == ProposeResult.NotLeader ? null : ProposeErrors.Of(outcome.Result);
                break;
            case ProposeResult.NoChange:
                clients.Complete(pending, new DoneReply());
                break;
            default:
                clients.Complete(pending, new ErrorReply(ServerErrorKind.Refused, ProposeErrors.Of(outcome.Result)));
                break;
        }
    }

    // If too few of the other voters respond, neither the removal of a live voter nor any later entry could commit. Only
    // responses after the request count, because a voter may have stopped since an earlier one. Returns null if a quorum has
    // responded.
    private string? QuorumLossReason(PendingRequest pending, in ConfiguredServer removed)
    {
        Configuration configuration = self.Raft.Configuration;
        int voters = configuration.VoterCount - 1;
        if (removed.Suffrage != Suffrage.Voter || voters == 0)
        {
            return null;
        }

        int alive = removed.Id != self.Id && configuration.IsVoter(self.Id) ? 1 : 0;
        foreach (ProgressStatus other in self.Raft.GetProgress())
        {
            bool isAlive = other.LastContact is { } lastContact && lastContact > pending.ReceivedAt;
            if (isAlive && other.Server != removed.Id && configuration.IsVoter(other.Server))
            {
                alive++;
            }
        }

        return alive >= AutopilotEngine.Quorum(voters)
            ? null
            : string.Create(
                CultureInfo.InvariantCulture,
                $"only {alive} of the "
                + $"{voters} remaining voters would be alive, which is not a majority: start or remove failed servers first");
    }

    // An operator may know of a failure before the failure timeout expires, so the server only has to be unresponsive since the
    // request. If the request waited for an election, the wait starts there, because servers respond only to their leader.
    private bool TryConfirmFailure(PendingRequest pending, in ConfiguredServer server, MonoTime now)
    {
        string name = members.DisplayName(server.Id);
        MonoTime requestedAt = pending.ReceivedAt;
        MonoTime? respondedAt = members.Table.Find(server.Id, server.Disk, members.AddressOf(server))?.AnsweredAt;
        if (server.Id == self.Id || respondedAt > requestedAt)
        {
            string alive = $"{name} is alive, and only a failed server can be forced to leave: use raftsim server leave";
            clients.Complete(pending, new ErrorReply(ServerErrorKind.Refused, alive));
            return false;
        }

        pending.BlockedReason = $"{name} has not been silent for long enough to count as failed: try again";
        return self.Listening.Elapsed(MonoTime.Max(requestedAt, members.LeaderSince), now) >= self.Options.ElectionTimeout
            || !members.IsAlive(server, now);
    }
}
