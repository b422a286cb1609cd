using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Transfers leadership at a client's request. Source: Nomad, operator/raft/transfer-leadership: three attempts.
/// </summary>
internal sealed class LeadershipTransfers(
    ThisServer self, MemberDirectory members, ClientRequests clients, LeaderAutopilot autopilot, LeaderPreference preference)
{
    private const int AttemptsMax = 3;

    // The transfer in progress, if any. The Raft engine handles one at a time.
    private PendingRequest? _transfer;
    private ServerId _target;
    private int _attempts;

    /// <summary>Starts a transfer, leaves the request waiting, or refuses it.</summary>
    public void Begin(PendingRequest pending, TransferLeadershipRequest request, MonoTime now)
    {
        ServerId? target = null;
        if (request.Id is not null || request.Address is not null)
        {
            if (!ServerLookup.TryFind(self.Raft.Configuration, request.Id, request.Address, out ConfiguredServer named))
            {
                clients.Complete(pending, ServerLookup.NotFound(request.Id, request.Address));
                return;
            }

            target = named.Id;
        }

        if (_transfer is { Stage: PendingStage.Transferring })
        {
            pending.BlockedReason = ProposeErrors.Of(ProposeResult.TransferInProgress);
            return;
        }

        target ??= preference.ChooseSuccessor(autopilot.State, now);
        ProposeOutcome outcome = self.Raft.TransferLeadership(target, now);
        switch (outcome.Result)
        {
            case ProposeResult.Accepted:
                pending.Term = outcome.Term;
                clients.Pending.MarkInProgress(pending, PendingStage.Transferring);
                _transfer = pending;
                _target = outcome.Server;
                _attempts = 1;
                preference.AnnounceChoice(_target, outcome.Term.Next, now);
                break;
            case ProposeResult.NoChange:
                preference.AnnounceChoice(self.Id, self.Raft.Term, now);
                clients.Complete(pending, TransferredTo(self.Id));
                break;
            case ProposeResult.NotLeader or ProposeResult.TransferInProgress:
                // The request waits, because nothing was done, and the transfer may be possible in a moment.
                pending.BlockedReason = outcome.Result == ProposeResult.NotLeader ? null : ProposeErrors.Of(outcome.Result);
                break;
            default:
                clients.Complete(pending, Failed(ProposeErrors.Of(outcome.Result)));
                break;
        }
    }

    /// <summary>
    /// Completes the pending transfer once another server is the leader. If the transfer timed out and this server is still the
    /// leader, it is retried.
    /// </summary>
    public void Advance(MonoTime now)
    {
        if (_transfer is not { } pending)
        {
            return;
        }

        IConsensus raft = self.Raft;
        bool stillLeads = raft.Role == RaftRole.Leader && raft.Term == pending.Term;
        if (pending.Stage != PendingStage.Transferring)
        {
            // The client has already received "outcome unknown".
            _transfer = null;
        }
        else if (stillLeads && raft.TransferTarget.IsNone)
        {
            Retry(pending, now);
        }
        else if (!stillLeads && !raft.Leader.IsNone)
        {
            if (AcceptsAnyVoter(pending) && raft.Leader != self.Id)
            {
                _target = raft.Leader;
            }

            // The first announcement may have been lost, or the election may have taken several terms.
            preference.AnnounceChoice(_target, raft.Term, now);
            _transfer = null;
            clients.Complete(pending, raft.Leader == _target
                ? TransferredTo(raft.Leader)
                : Failed($"{members.DisplayName(raft.Leader)} was elected instead") with { Reason = ReasonCode.AnotherElected });
        }
    }

    private void Retry(PendingRequest pending, MonoTime now)
    {
        string error = ProposeErrors.TransferTimedOut;
        if (_attempts < AttemptsMax)
        {
            _attempts++;
            if (AcceptsAnyVoter(pending) && TryChooseAgain(now))
            {
                return;
            }

            ProposeOutcome outcome = self.Raft.TransferLeadership(_target, now);
            if (outcome.IsAccepted)
            {
                return;
            }

            error = ProposeErrors.Of(outcome.Result);
        }

        _transfer = null;
        clients.Complete(pending, Failed(error));
    }

    // The voter that was chosen for the last attempt may have died.
    private bool TryChooseAgain(MonoTime now)
    {
        ProposeOutcome outcome = self.Raft.TransferLeadership(preference.ChooseSuccessor(autopilot.State, now), now);
        if (outcome.IsAccepted)
        {
            _target = outcome.Server;
            preference.AnnounceChoice(_target, outcome.Term.Next, now);
        }

        return outcome.IsAccepted;
    }

    private static bool AcceptsAnyVoter(PendingRequest pending) =>
        pending.Request is TransferLeadershipRequest { Id: null, Address: null };

    private TransferLeadershipReply TransferredTo(ServerId to) => new(self.Id, self.Options.Address, to, members.AddressOf(to));

    private static ErrorReply Failed(string error) => new(
        ServerErrorKind.Refused,
        $"failed to transfer leadership in {AttemptsMax} attempts. last error: {error}");
}
