using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.States;

// States of client requests and their replies.
internal sealed partial class StateCoverage
{
    private const int ManyPending = 10;

    // The hashes of commands without a session: those that were applied, and those that were reported to a client with an
    // unknown outcome.
    private readonly Lookup<ulong, bool> _appliedHashes = new();
    private readonly Lookup<ulong, bool> _unknownOutcomes = new();
    private readonly List<ulong> _unknownList = [];
    private readonly Lookup<LogIndex, bool> _acknowledged = new();
    private LogIndex _applied;

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        TrackedNode node = _nodes[server];
        node.PendingRequests++;
        Mark(SimState.AskedDuringTransfer, node.IsLeader && !node.TransferTarget.IsNone);
    }

    /// <inheritdoc/>
    public void Applied(in AppliedObservation observation)
    {
        if (observation.Entry.Index <= _applied)
        {
            return;
        }

        _applied = observation.Entry.Index;
        if (observation.Entry.Session is null)
        {
            ulong command = TraceHash.Of(observation.Entry.SentCommand.Span, 0);
            _appliedHashes.Add(command, true);
            Mark(SimState.UnknownThenDone, _unknownList.Count > 0 && _unknownOutcomes.Contains(command));
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        TrackedNode node = _nodes[observation.Server];
        node.PendingRequests--;
        switch (observation.Reply)
        {
            case CommandReply reply:
                OnCommandReply(observation, reply);
                break;
            case QueryReply reply:
                OnQueryReply(node, observation, reply);
                break;
            case ErrorReply error:
                OnErrorReply(observation, error);
                break;
            case SetAutopilotConfigReply reply:
                bool isCas = ((SetAutopilotConfigRequest)observation.Request).Cas is not null;
                Mark(SimState.CasRefused, !reply.Applied);
                Mark(SimState.CasTaken, reply.Applied && isCas);
                break;
            case TransferLeadershipReply reply:
                Mark(reply.From == reply.To ? SimState.TransferToSelf : SimState.TransferDone);
                break;
            case AutopilotHealthReply reply:
                OnHealthReply(reply.State);
                break;
        }
    }

    private void OnCommandReply(in ReplyObservation observation, CommandReply reply)
    {
        Mark(SimState.CommandOutlivesLeader, observation.AskedAt > _firstLeaderAt && observation.AskedAt < _leaderSince);
        if (observation.Request is ProposeRequest { Session: not null } && !_acknowledged.Add(reply.Index, true))
        {
            Mark(SimState.RepeatRemembered);
        }
    }

    private void OnQueryReply(TrackedNode node, in ReplyObservation observation, QueryReply reply)
    {
        if (observation.Request is QueryRequest { Stale: true })
        {
            Mark(SimState.AskedWithoutLeader, node.Leader.IsNone);
            Mark(SimState.AnsweredFromFarBehind, reply.Index.Value + ManyThreshold < _applied.Value);
            return;
        }

        Duration sentAt = observation.AskedAt;
        bool hasOthers = node.Configuration.VoterCount > 1;
        Mark(SimState.ReadByLease, hasOthers && node.IsLeader && node.LedFrom < sentAt && node.LastAckAt < sentAt);
        Mark(SimState.ReadOutlivesLeader, !node.IsLeader && node.LedFrom < sentAt && sentAt < node.LedTo);
    }

    private void OnErrorReply(in ReplyObservation observation, ErrorReply error)
    {
        switch (error.Kind)
        {
            case ServerErrorKind.OutcomeUnknown when observation.Request is ProposeRequest { Session: null } propose:
                OnUnknownOutcome(TraceHash.Of(propose.Payload.Span, 0));
                break;
            case ServerErrorKind.SessionGone:
                Mark(SimState.SessionForgot, error.Reason == ReasonCode.NumberForgotten);
                Mark(SimState.KeptTooLate, observation.Request is KeepSessionRequest);
                Mark(SimState.SessionExpired, observation.Request is ProposeRequest && error.Reason == ReasonCode.SessionNotOpen);
                break;
            case ServerErrorKind.Busy:
                Mark(SimState.Busy);
                break;
            case ServerErrorKind.NoLeader:
                Mark(SimState.NoLeaderFound);
                break;
            case ServerErrorKind.NotReady:
                Mark(SimState.LeaderNotReady);
                break;
            case ServerErrorKind.Refused:
                Mark(SimState.TransferLost, error.Reason == ReasonCode.AnotherElected);
                break;
        }
    }

    private void OnUnknownOutcome(ulong command)
    {
        if (_appliedHashes.Contains(command))
        {
            Mark(SimState.UnknownButDone);
        }
        else if (_unknownOutcomes.Add(command, true))
        {
            _unknownList.Add(command);
        }
    }

    private void OnHealthReply(AutopilotState? state)
    {
        Mark(SimState.ShownNoHealth, state is null);
        Mark(SimState.ShownUnhealthy, state is { Healthy: false });
        Mark(SimState.Tolerance0, state is { FailureTolerance: 0 });
        Mark(SimState.Tolerance1, state is { FailureTolerance: 1 });
        Mark(SimState.Tolerance2, state is { FailureTolerance: 2 });
    }

    /// <inheritdoc/>
    public void Ended(int server, in RaftStatus status, ReplicaLog log)
    {
        foreach (ulong command in _unknownList)
        {
            Mark(SimState.UnknownNeverDone, !_appliedHashes.Contains(command));
        }
    }
}
