using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Wire;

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
                Propose(pending, new UserCommand(propose.Payload) { Id = pending.Command, Time = _self.WallTimeAt(now) }, now);
                break;
            case ProposeRequest or OpenSessionRequest or KeepSessionRequest or CloseSessionRequest:
                ProposeInSession(pending, now);
                break;
            case SetAutopilotConfigRequest set:
                Propose(pending,
                    new SetAutopilotCommand(set.Config, set.Cas) { Id = pending.Command, Time = _self.WallTimeAt(now) }, now);
                break;
            case RemoveServerRequest remove:
                RemoveServer(pending, remove, now);
                break;
            case TransferLeadershipRequest transfer:
                Transfer(pending, transfer, now);
                break;
            case WriteRecordsRequest write:
                if (!_compatibility.IsWaitingForVersions(pending))
                {
                    Propose(pending,
                        new WriteRecordsCommand(write.Writes) { Id = pending.Command, Time = _self.WallTimeAt(now) }, now);
                }

                break;
            case RestoreSnapshotRequest restore:
                ProposeStep(pending, restore, now);
                break;
            case SaveSnapshotRequest { Save: > 0 }:
                AnswerNow(pending);
                break;
            case GetRaftConfigurationRequest or GetAutopilotConfigRequest or QueryRequest or SaveSnapshotRequest
                or GetRecordsRequest:
                Read(pending, now);
                break;
            case GetAutopilotExplanationRequest:
                _callers.Complete(pending, Explain(now));
                break;
            default:
                _callers.Complete(pending, AnswerLocally(pending.Request));
                break;
        }
    }

    private void Propose(PendingRequest pending, ClusterCommand command, MonoTime now)
    {
        // Every command of a caller enters the log here, whatever was checked before.
        if (!CommandWire.TryEncode(command, out ReadOnlyMemory<byte> bytes, out string problem))
        {
            _callers.Complete(pending, new ErrorReply(ServerErrorKind.Refused, problem));
            return;
        }

        ProposeOutcome outcome = _self.Raft.Propose([new Proposal(bytes)], now);
        switch (outcome.Result)
        {
            case ProposeResult.Accepted:
                _callers.Pending.MarkProposed(pending, outcome.First, outcome.Term);
                break;
            case ProposeResult.Busy:
                _callers.Complete(pending, new ErrorReply(ServerErrorKind.Busy, "too many commands wait to be committed"));
                break;
            default:
                pending.Obstacle = null;
                break;
        }
    }

    private void RemoveServer(PendingRequest pending, RemoveServerRequest request, MonoTime now)
    {
        if (!TryFindServer(_self.Raft.Configuration, request.Id, request.Address, out ConfiguredServer server))
        {
            // Until its removal is committed, the server is still a member: another leader may have it in its configuration.
            if (TryFindServer(_self.Raft.SettledConfiguration, request.Id, request.Address, out _))
            {
                pending.Obstacle = TextOf(ProposeResult.ChangePending);
                return;
            }

            // An operator gives up a server that autopilot has removed.
            if (request.Id is { Length: > 0 } id && _self.Raft.Configuration.FindAbsent(new(id)) is not null)
            {
                Change(pending, new ConfigurationChange(ConfigurationChangeKind.Remove, new(id)), now);
                return;
            }

            _callers.Complete(pending, NotInConfiguration(request.Id, request.Address));
        }
        else if (WhyMajorityIsLost(pending, server) is { } reason)
        {
            pending.Obstacle = reason;
        }
        else if (!request.OnlyFailed || HasFailed(pending, server, now))
        {
            Change(pending, new ConfigurationChange(ConfigurationChangeKind.Remove, server.Id), now);
        }
    }

    // The removal of a live voter could not be committed, and nothing after it, if too few of the others answer. One that
    // answered before the request may have stopped since. Returns null if enough do.
    private string? WhyMajorityIsLost(PendingRequest pending, in ConfiguredServer removed)
    {
        Configuration configuration = _self.Raft.Configuration;
        int voters = configuration.VoterCount - 1;
        if (removed.Suffrage != Suffrage.Voter || voters == 0)
        {
            return null;
        }

        int alive = removed.Id != _self.Id && configuration.IsVoter(_self.Id) ? 1 : 0;
        foreach (ProgressStatus other in _self.Raft.GetProgress())
        {
            bool isAlive = other.LastContact is { } answered && answered > AskedAt(pending);
            alive += isAlive && other.Server != removed.Id && configuration.IsVoter(other.Server) ? 1 : 0;
        }

        return alive >= AutopilotEngine.Quorum(voters)
            ? null
            : string.Create(
                CultureInfo.InvariantCulture,
                $"only {alive} of the {voters} voters left would be alive, no majority: first start or remove the failed ones");
    }

    // An operator knows earlier than the failure timeout that a server has failed. So the server only has to be silent
    // from the request on.
    private bool HasFailed(PendingRequest pending, in ConfiguredServer server, MonoTime now)
    {
        string alive = $"{_members.Display(server.Id)} is alive, and only a failed server can be forced to leave: stop it first";
        MonoTime askedAt = AskedAt(pending);
        MonoTime? answeredAt = _members.Table.Find(server.Id, server.Disk, _members.AddressOf(server))?.AnsweredAt;
        if (server.Id == _self.Id || answeredAt > askedAt)
        {
            _callers.Complete(pending, new ErrorReply(ServerErrorKind.Refused, alive));
            return false;
        }

        pending.Obstacle = alive;
        return now - askedAt >= _options.ElectionTimeout || !_members.IsAlive(server, now);
    }

    private MonoTime AskedAt(PendingRequest pending) => pending.HoldUntil + (_options.RpcHoldTimeout * -1);

    // Searches by id if there is one, otherwise by address.
    private static bool TryFindServer(
        Configuration configuration, string? id, string? address, out ConfiguredServer found)
    {
        foreach (ConfiguredServer server in configuration.Servers)
        {
            bool isMeant = id is null
                ? server.Address.IsSameAs(new ServerAddress(address ?? ""))
                : string.Equals(server.Id.Value, id, StringComparison.Ordinal);
            if (isMeant)
            {
                found = server;
                return true;
            }
        }

        found = default;
        return false;
    }

    private static ErrorReply NotInConfiguration(string? id, string? address)
    {
        string what = id is null ? $"address {GoText.Quote(address ?? "")}" : $"id {GoText.Quote(id)}";
        return new ErrorReply(ServerErrorKind.NotFound, $"{what} was not found in the Raft configuration");
    }

    private void Change(PendingRequest pending, in ConfigurationChange change, MonoTime now)
    {
        ProposeOutcome outcome = ChangeConfiguration(change, now, isWanted: true);
        switch (outcome.Result)
        {
            case ProposeResult.Accepted:
                _callers.Pending.MarkProposed(pending, outcome.First, outcome.Term);
                break;
            case ProposeResult.ChangePending or ProposeResult.NoCommitThisTerm or ProposeResult.NotLeader
                or ProposeResult.TransferInProgress:
                // The request waits, because nothing was done, and the change may be possible in a moment.
                pending.Obstacle = outcome.Result == ProposeResult.NotLeader ? null : TextOf(outcome.Result);
                break;
            case ProposeResult.NoChange:
                _callers.Complete(pending, new DoneReply());
                break;
            default:
                _callers.Complete(pending, new ErrorReply(ServerErrorKind.Refused, TextOf(outcome.Result)));
                break;
        }
    }

    private static string TextOf(ProposeResult result) => result switch
    {
        ProposeResult.NotLeader => "node is not the leader",
        ProposeResult.NoCommitThisTerm => "the leader has not committed an entry of its term yet",
        ProposeResult.ChangePending => "another configuration change is not committed yet",
        ProposeResult.NotCaughtUp => "the server has not caught up with the log yet",
        ProposeResult.LastVoter => "need at least one voter in configuration",
        ProposeResult.UnknownServer => "the server is not in the configuration",
        ProposeResult.AlreadyPresent => "the id or the address belongs to another server of the configuration",
        ProposeResult.Busy => "too many commands wait to be committed",
        ProposeResult.TransferInProgress => "leadership is being transferred",
        ProposeResult.TargetNonVoter => "the target has no vote",
        ProposeResult.NoSuccessor => "no other voter is in contact",
        ProposeResult.NotSupported => "the engine has no such change",
        _ => result.ToString(),
    };

    private ServerReply AnswerLocally(ServerRequest request) => request switch
    {
        GetRaftConfigurationRequest => _reports.DescribeConfiguration(),
        GetAutopilotHealthRequest => new AutopilotHealthReply(_autopilot.State),
        GetAutopilotConfigRequest => _applier.State.Autopilot is null
            ? new ErrorReply(ServerErrorKind.NotFound, NotInitialized)
            : new AutopilotConfigReply(_applier.State.Autopilot, _applier.State.CreateIndex, _applier.State.ModifyIndex),
        GetRecordsRequest get => _applier.State.Records.Read(get),
        _ => throw new InvariantException($"{request.GetType().Name} cannot be answered locally"),
    };
}
