namespace RaftSim.Server;

// Executes requests on the leader, and answers those that any server can answer from its own state.
public sealed partial class ServerNode
{
    private const string NotInitialized = "autopilot config not initialized yet";

    private void Execute(PendingRequest pending, MonoTime now)
    {
        switch (pending.Request)
        {
            case ProposeRequest { Session: null } propose:
                _leadership.Proposer.Propose(
                    pending, new UserCommand(propose.Payload) { Id = pending.Command, Time = _self.WallTimeAt(now) }, now);
                break;
            case ProposeRequest or OpenSessionRequest or KeepSessionRequest or CloseSessionRequest:
                _leadership.Proposer.ProposeInSession(pending, now);
                break;
            case SetAutopilotConfigRequest set:
                _leadership.Proposer.Propose(pending,
                    new SetAutopilotCommand(set.Config, set.Cas) { Id = pending.Command, Time = _self.WallTimeAt(now) }, now);
                break;
            case RemoveServerRequest remove:
                _leadership.Removals.Remove(pending, remove, now);
                break;
            case TransferLeadershipRequest transfer:
                _leadership.Transfers.Begin(pending, transfer, now);
                break;
            case WriteRecordsRequest write:
                if (!_compatibility.IsWaitingForVersions(pending))
                {
                    _leadership.Proposer.Propose(pending,
                        new WriteRecordsCommand(write.Writes) { Id = pending.Command, Time = _self.WallTimeAt(now) }, now);
                }

                break;
            case RestoreSnapshotRequest restore:
                _leadership.RestoreSteps.Propose(pending, restore, now);
                break;
            case SaveSnapshotRequest { Save: > 0 }:
                AnswerNow(pending);
                break;
            case GetRaftConfigurationRequest or GetAutopilotConfigRequest or QueryRequest or SaveSnapshotRequest
                or GetRecordsRequest:
                Read(pending, now);
                break;
            case GetAutopilotExplanationRequest:
                _callers.Complete(pending, _leadership.Autopilot.Explain(now));
                break;
            default:
                _callers.Complete(pending, AnswerLocally(pending.Request));
                break;
        }
    }

    private ServerReply AnswerLocally(ServerRequest request) => request switch
    {
        GetRaftConfigurationRequest => _reports.DescribeConfiguration(),
        GetAutopilotHealthRequest => new AutopilotHealthReply(_leadership.Autopilot.State),
        GetAutopilotConfigRequest => _applier.State.Autopilot is null
            ? new ErrorReply(ServerErrorKind.NotFound, NotInitialized)
            : new AutopilotConfigReply(_applier.State.Autopilot, _applier.State.CreateIndex, _applier.State.ModifyIndex),
        GetRecordsRequest get => _applier.State.Records.Read(get),
        _ => throw new InvariantException($"{request.GetType().Name} cannot be answered locally"),
    };
}
