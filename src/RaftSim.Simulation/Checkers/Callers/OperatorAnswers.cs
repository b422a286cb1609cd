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
internal sealed class OperatorAnswers(CommitHistory history, LastObservedIndex shown) : IChecker
{
    private readonly Lookup<ServerRequest, (LogIndex Floor, long Step, bool IsOut)> _calls =
        new(ReferenceEqualityComparer.Instance);
    private readonly HeldAnswers _answers = new();
    private readonly List<(LogIndex Index, ConfiguredServer Server)> _removals = [];

    // The last step in which each server led, by its number and id; far in the future while it leads.
    private readonly SortedDictionary<(int Server, ServerId Id), long> _led = [];
    private readonly SortedDictionary<ServerId, Term> _lastLed = [];
    private readonly PerServer<ServerId> _ids = new(_ => default);
    private Configuration _latest = Configuration.Empty;
    private LogIndex _followed;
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
            bool isOut = _ids[server] is { IsNone: false } id && _latest.Servers.Length > 0 && !_latest.Contains(id);
            _calls.Add(request, (shown.Last, _steps, isOut));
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
            _answers.Add(observation);
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        _steps++;
        _ids[observation.Server] = observation.Now.Self;
        if (observation.BecameLeader)
        {
            _led[(observation.Server, observation.Now.Self)] = long.MaxValue;
            _lastLed[observation.Now.Self] = observation.Now.Term;
        }
        else if (observation.Before.Role == RaftRole.Leader && observation.Now.Role != RaftRole.Leader)
        {
            End(observation.Server);
        }

        while (_followed < history.Last)
        {
            _followed = _followed.Next;
            Follow(history.EntryAt(_followed));
        }

        Judge(observation.Server);
    }

    /// <inheritdoc/>
    public void Stopped(int server)
    {
        End(server);
        Judge(server);
    }

    private void End(int server)
    {
        foreach ((int Server, ServerId Id) key in _led.Keys.Where(key => key.Server == server).ToArray())
        {
            _led[key] = Math.Min(_led[key], _steps);
        }
    }

    private void Follow(in LogEntry entry)
    {
        if (entry.Kind != EntryKind.Configuration)
        {
            return;
        }

        Configuration next = WireCodec.Configurations.Decode(entry.Payload);
        foreach (ConfiguredServer server in _latest.Servers)
        {
            if (!next.TryFind(server.Id, out ConfiguredServer still) || still.AddedAt != server.AddedAt)
            {
                _removals.Add((entry.Index, server));
            }
        }

        // An operator can also permanently remove an absent server, which autopilot had removed.
        foreach (AbsentServer server in _latest.Absent)
        {
            if (!next.Contains(server.Id) && !next.Absent.Any(still => still.Id == server.Id))
            {
                _removals.Add((entry.Index, new(server.Id, server.Address, server.Disk, Suffrage.NonVoter, entry.Index)));
            }
        }

        _latest = next;
    }

    private void Judge(int server)
    {
        while (_answers.TryTake(server, out ReplyObservation answer))
        {
            Judge(answer);
        }
    }

    private void Judge(in ReplyObservation answer)
    {
        HasJudged = true;
        (LogIndex floor, long step, bool isOut) = _calls[answer.Request];
        if (answer.Request is RemoveServerRequest remove)
        {
            int at = _removals.FindIndex(removal => removal.Index > floor && IsMeant(remove, removal.Server));
            if (at < 0)
            {
                throw new ViolationException(Name, $"server {answer.Server} replied that {remove.Id ?? remove.Address} was "
                    + $"removed, but no configuration after index {floor} removed it");
            }

            shown.Note(_removals[at].Index);
        }
        else if (answer.Request is LeaveRequest)
        {
            // An operator may have removed the server before, and a late announcement may have brought it back since.
            ServerId left = _ids[answer.Server];
            int at = _removals.FindLastIndex(removal => removal.Server.Id == left);
            if (at < 0 || (_removals[at].Index <= floor && !isOut && _latest.Contains(left)))
            {
                throw new ViolationException(Name,
                    $"server {answer.Server} replied that it has left, but no configuration removed it");
            }

            shown.Note(_removals[at].Index);
        }
        else if (answer.Reply is TransferLeadershipReply moved && moved.From != moved.To
            && !_led.Any(led => led.Key.Id == moved.To && led.Value >= step)
            && _lastLed.GetValueOrDefault(moved.To) <= _lastLed.GetValueOrDefault(moved.From))
        {
            throw new ViolationException(
                Name, $"server {answer.Server} replied that leadership moved to {moved.To}, which was not the leader at "
                    + "any time during the request");
        }
    }

    private static bool IsMeant(RemoveServerRequest remove, in ConfiguredServer server) =>
        remove.Id is { } id ? server.Id == new ServerId(id) : server.Address == new ServerAddress(remove.Address!);
}
