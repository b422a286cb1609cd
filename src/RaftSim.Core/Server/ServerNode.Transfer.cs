using RaftSim.Raft;

namespace RaftSim.Server;

// Transfers leadership at the request of a caller. Source: Nomad, operator/raft/transfer-leadership: three attempts.
public sealed partial class ServerNode
{
    private const int TransferAttemptsMax = 3;
    private const string TransferTimedOut = "leadership transfer timeout";

    // The transfer under way, if any. The Raft engine handles one at a time.
    private PendingRequest? _transfer;
    private ServerId _transferTo;
    private int _transferAttempts;

    private void Transfer(PendingRequest pending, TransferLeadershipRequest request, MonoTime now)
    {
        ServerId? target = null;
        if (request.Id is not null || request.Address is not null)
        {
            if (!TryFindServer(_self.Raft.Configuration, request.Id, request.Address, out ConfiguredServer named))
            {
                _callers.Complete(pending, NotInConfiguration(request.Id, request.Address));
                return;
            }

            target = named.Id;
        }

        if (_transfer is { Stage: PendingStage.Transferring })
        {
            pending.Obstacle = TextOf(ProposeResult.TransferInProgress);
            return;
        }

        ProposeOutcome outcome = _self.Raft.TransferLeadership(target, now);
        switch (outcome.Result)
        {
            case ProposeResult.Accepted:
                pending.Term = outcome.Term;
                _callers.Pending.MarkUnderWay(pending, PendingStage.Transferring);
                _transfer = pending;
                _transferTo = outcome.Server;
                _transferAttempts = 1;
                break;
            case ProposeResult.NoChange:
                _callers.Complete(pending, MovedTo(_self.Id));
                break;
            case ProposeResult.NotLeader or ProposeResult.TransferInProgress:
                // The request waits, because nothing was done, and the transfer may be possible in a moment.
                pending.Obstacle = outcome.Result == ProposeResult.NotLeader ? null : TextOf(outcome.Result);
                break;
            default:
                _callers.Complete(pending, TransferFailed(TextOf(outcome.Result)));
                break;
        }
    }

    // Completes the pending transfer once another server leads. If this server has resumed its work as the leader, the
    // transfer is tried again.
    private void SettleTransfer(MonoTime now)
    {
        if (_transfer is not { } pending)
        {
            return;
        }

        IConsensus raft = _self.Raft;
        bool stillLeads = raft.Role == RaftRole.Leader && raft.Term == pending.Term;
        if (pending.Stage != PendingStage.Transferring)
        {
            // The caller has already been answered that the outcome is unknown.
            _transfer = null;
        }
        else if (stillLeads && raft.TransferTarget.IsNone)
        {
            TryTransferAgain(pending, now);
        }
        else if (!stillLeads && !raft.Leader.IsNone)
        {
            _transfer = null;
            _callers.Complete(pending, raft.Leader == _transferTo
                ? MovedTo(raft.Leader)
                : TransferFailed(
                    $"{_members.Display(raft.Leader)} was elected instead") with { Reason = ReasonCode.AnotherElected });
        }
    }

    private void TryTransferAgain(PendingRequest pending, MonoTime now)
    {
        string error = TransferTimedOut;
        if (_transferAttempts < TransferAttemptsMax)
        {
            _transferAttempts++;
            ProposeOutcome outcome = _self.Raft.TransferLeadership(_transferTo, now);
            if (outcome.IsAccepted)
            {
                return;
            }

            error = TextOf(outcome.Result);
        }

        _transfer = null;
        _callers.Complete(pending, TransferFailed(error));
    }

    private TransferLeadershipReply MovedTo(ServerId to) => new(_self.Id, _options.Address, to, _members.AddressOf(to));

    private static ErrorReply TransferFailed(string error) => new(
        ServerErrorKind.Refused,
        $"failed to transfer leadership in {TransferAttemptsMax} attempts. last error: {error}");
}
