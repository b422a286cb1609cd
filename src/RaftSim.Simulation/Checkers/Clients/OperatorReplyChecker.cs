using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that replies to operators are accurate. If a server is reported as removed, a configuration without it was
/// committed after everything that clients had seen before the request. If leadership is reported as transferred, the new
/// leader led at some time between request and reply, or led a newer term than the old leader, which may learn late that it
/// was deposed.
/// </summary>
internal sealed class OperatorReplyChecker(CommitHistory history, LastObservedIndex observed) : IChecker
{
    private readonly Lookup<ServerRequest, (LogIndex MinIndex, long Step, bool IsRemoved)> _calls =
        new(ReferenceEqualityComparer.Instance);
    private readonly ReplyBuffer _replies = new();
    private readonly List<(LogIndex Index, ConfiguredServer Server)> _removals = [];

    // The last step in which each server led, by its number and id; far in the future while it leads.
    private readonly SortedDictionary<(int Server, ServerId Id), long> _leaderUntil = [];
    private readonly SortedDictionary<ServerId, Term> _lastLeaderTerm = [];
    private readonly PerServer<ServerId> _ids = new(_ => default);
    private Configuration _latest = Configuration.Empty;
    private LogIndex _replayed;
    private long _steps;

    /// <inheritdoc/>
    public string Name => "operator-answers";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        if (request is RemoveServerRequest or TransferLeadershipRequest or LeaveRequest)
        {
            bool wasRemoved = _ids[server] is { IsNone: false } id && _latest.Servers.Length > 0 && !_latest.Contains(id);
            _calls.Add(request, (observed.Last, _steps, wasRemoved));
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// The reply is checked after the step in which it is given, when it is known what that step has committed.
    /// </remarks>
    public void Replied(in ReplyObservation observation)
    {
        if ((observation.Request, observation.Reply) is (RemoveServerRequest or LeaveRequest, DoneReply)
            or (_, TransferLeadershipReply))
        {
            _replies.Add(observation);
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        _steps++;
        _ids[observation.Server] = observation.Now.Self;
        if (observation.BecameLeader)
        {
            _leaderUntil[(observation.Server, observation.Now.Self)] = long.MaxValue;
            _lastLeaderTerm[observation.Now.Self] = observation.Now.Term;
        }
        else if (observation.Before.Role == RaftRole.Leader && observation.Now.Role != RaftRole.Leader)
        {
            EndLeadership(observation.Server);
        }

        while (_replayed < history.Last)
        {
            _replayed = _replayed.Next;
            Replay(history.EntryAt(_replayed));
        }

        CheckReply(observation.Server);
    }

    /// <inheritdoc/>
    public void Stopped(int server)
    {
        EndLeadership(server);
        CheckReply(server);
    }

    private void EndLeadership(int server)
    {
        foreach ((int Server, ServerId Id) key in _leaderUntil.Keys.Where(key => key.Server == server).ToArray())
        {
            _leaderUntil[key] = Math.Min(_leaderUntil[key], _steps);
        }
    }

    private void Replay(in LogEntry entry)
    {
        if (entry.Kind != EntryKind.Configuration)
        {
            return;
        }

        Configuration next = WireCodec.Configurations.Decode(entry.Payload);
        foreach (ConfiguredServer server in _latest.Servers)
        {
            if (!next.TryFind(server.Id, out ConfiguredServer current) || current.AddedAt != server.AddedAt)
            {
                _removals.Add((entry.Index, server));
            }
        }

        // An operator can also permanently remove an absent server, which autopilot had removed.
        foreach (AbsentServer server in _latest.Absent)
        {
            if (!next.Contains(server.Id) && !next.Absent.Any(current => current.Id == server.Id))
            {
                _removals.Add((entry.Index, new(server.Id, server.Address, server.Disk, Suffrage.NonVoter, entry.Index)));
            }
        }

        _latest = next;
    }

    private void CheckReply(int server)
    {
        while (_replies.TryTake(server, out ReplyObservation reply))
        {
            CheckReply(reply);
        }
    }

    private void CheckReply(in ReplyObservation reply)
    {
        HasJudged = true;
        (LogIndex lowerBound, long step, bool wasRemoved) = _calls[reply.Request];
        if (reply.Request is RemoveServerRequest remove)
        {
            int at = _removals.FindIndex(removal => removal.Index > lowerBound && IsTarget(remove, removal.Server));
            if (at < 0)
            {
                throw new ViolationException(Name, $"server {reply.Server} replied that {remove.Id ?? remove.Address} was "
                    + $"removed, but no configuration after index {lowerBound} removed it");
            }

            observed.Record(_removals[at].Index);
        }
        else if (reply.Request is LeaveRequest)
        {
            // An operator may have removed the server before, and a late announcement may have brought it back since.
            ServerId left = _ids[reply.Server];
            int at = _removals.FindLastIndex(removal => removal.Server.Id == left);
            if (at < 0 || (_removals[at].Index <= lowerBound && !wasRemoved && _latest.Contains(left)))
            {
                throw new ViolationException(Name,
                    $"server {reply.Server} replied that it has left, but no configuration removed it");
            }

            observed.Record(_removals[at].Index);
        }
        else if (reply.Reply is TransferLeadershipReply transfer && transfer.From != transfer.To
            && !_leaderUntil.Any(led => led.Key.Id == transfer.To && led.Value >= step)
            && _lastLeaderTerm.GetValueOrDefault(transfer.To) <= _lastLeaderTerm.GetValueOrDefault(transfer.From))
        {
            throw new ViolationException(
                Name, $"server {reply.Server} replied that leadership moved to {transfer.To}, which was not the leader at "
                    + "any time during the request");
        }
    }

    private static bool IsTarget(RemoveServerRequest remove, in ConfiguredServer server) =>
        remove.Id is { } id ? server.Id == new ServerId(id) : server.Address == new ServerAddress(remove.Address!);
}
