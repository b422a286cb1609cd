using System.Buffers;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that all completed commands and queries are linearizable. The committed log provides the order, so the check takes
/// linear time: a command takes effect at its index, and a query at the last index that its state machine had applied. This
/// index must lie between request and reply, and the result must be the one at this index. A command with an unknown outcome
/// is applied at most once, a rejected one never. Source: Herlihy and Wing, 1990; dissertation §6.3, §6.4.
/// </summary>
internal sealed class Linearizability(CommitHistory history, LastObservedIndex shown) : IChecker
{
    // For each request, the highest index that any client had observed when the request was made.
    private readonly Lookup<ServerRequest, LogIndex> _calls = new(ReferenceEqualityComparer.Instance);

    // Commands by session and sequence number. Those without a session are identified by a hash of their bytes.
    private readonly Lookup<(LogIndex Session, ulong Command), Operation> _operations = new();
    private readonly Lookup<LogIndex, Place> _places = new();
    private readonly List<LogIndex> _order = [];
    private readonly Lookup<(ulong Query, ulong Result, LogIndex Place), bool> _seen = new();
    private readonly Lookup<LogIndex, bool> _opened = new();
    private readonly TallyMachine _tally = new();
    private readonly ArrayBufferWriter<byte> _result = new();
    private int _restored;

    /// <inheritdoc cref="StateMachineSafety.AnswersMayDiffer"/>
    internal bool AnswersMayDiffer { get; set; }

    /// <inheritdoc/>
    public string Name => "linearizability";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>
    /// Whether the state machines are <see cref="TallyMachine"/>, whose results the checker can calculate.
    /// </summary>
    public bool KnowsAnswers { get; set; }

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        _calls.Add(request, shown.Last);
        if (request is not ProposeRequest propose)
        {
            return;
        }

        ulong payload = TraceHash.Of(propose.Payload.Span, 0);
        if (!_operations.TryFind(KeyOf(propose.Session, payload), out Operation operation))
        {
            operation = new Operation(payload, shown.Last);
            _operations[KeyOf(propose.Session, payload)] = operation;
        }

        operation.Calls++;
        operation.IsMixed |= operation.Payload != payload;
    }

    /// <inheritdoc/>
    public void Applied(in AppliedObservation observation)
    {
        AppliedEntry entry = observation.Entry;
        FollowRestores(entry.Index);
        if (_order.Count > 0 && entry.Index <= _order[^1])
        {
            // Another server, or an earlier incarnation, has already applied this index. StateMachineSafety checks that
            // both results are equal.
            return;
        }

        ulong payload = TraceHash.Of(entry.Payload.Span, 0);
        (LogIndex, ulong) key = KeyOf(entry.Session?.Target, payload);
        if (!_operations.TryFind(key, out Operation operation) || (!operation.IsMixed && operation.Payload != payload))
        {
            throw new ViolationException(Name,
                $"server {observation.Server} applied at index {entry.Index} a command that no client sent");
        }

        operation.Applied++;
        if (IsAppliedTooOften(operation, isOnce: entry.Session is not null))
        {
            throw AppliedTooOften(operation, $"when server {observation.Server} applied index {entry.Index}");
        }

        ulong result = TraceHash.Of(observation.Result.Span, 0);
        _order.Add(entry.Index);
        _places[entry.Index] = new Place(key, result);
        RequireTally(observation);
    }

    /// <inheritdoc/>
    public void Queried(in QueryObservation observation)
    {
        FollowRestores(observation.Applied);
        LogIndex place = PlaceOf(observation.Applied);
        ulong result = TraceHash.Of(observation.Result.Span, 0);
        _seen.Add((TraceHash.Of(observation.Query.Span, 0), result, place), true);
        if (KnowsAnswers && result != ResultAt(place, observation.Result.Length))
        {
            throw new ViolationException(Name, $"server {observation.Server} lets a query see a state other than that of index "
                + $"{place}, the last command it has applied");
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        switch (observation.Request, observation.Reply)
        {
            case (ProposeRequest propose, _):
                Answered(observation, propose);
                break;
            case (QueryRequest query, QueryReply reply):
                Answered(observation, query, reply);
                break;
            case (OpenSessionRequest, SessionReply reply):
                Opened(observation, reply.Session);
                break;
        }
    }

    /// <summary>Returns whether bytes are the state of a <see cref="TallyMachine"/> after an applied index.</summary>
    public bool IsStateAt(LogIndex index, ReadOnlySpan<byte> state)
    {
        // The state contains the result of the last command twice.
        const int answerBytes = 2 * sizeof(ulong);
        FollowRestores(index);

        // An alarm may precede it.
        state = state.Length == sizeof(long) + TallyMachine.StateBytes ? state[sizeof(long)..] : state;
        return state.Length == TallyMachine.StateBytes && state[answerBytes..].SequenceEqual(state[..^answerBytes])
            && (AnswersMayDiffer || TraceHash.Of(state[..answerBytes], 0) == ResultAt(PlaceOf(index), answerBytes));
    }

    private void Answered(in ReplyObservation observation, ProposeRequest propose)
    {
        ulong payload = TraceHash.Of(propose.Payload.Span, 0);
        (LogIndex, ulong) key = KeyOf(propose.Session, payload);
        Operation operation = _operations[key];
        switch (observation.Reply)
        {
            case CommandReply reply:
                if (!_places.TryFind(reply.Index, out Place place)
                    || place.Key != key || (place.Result != TraceHash.Of(reply.Result.Span, 0) && !AnswersMayDiffer))
                {
                    throw new ViolationException(Name, $"server {observation.Server} replied that a command was applied at "
                        + $"index {reply.Index}, but that is not what was applied there");
                }

                // A retried session command is one operation, which begins with the first request.
                bool isOnce = propose.Session is not null;
                if (place.IsTold && !isOnce)
                {
                    throw new ViolationException(Name, $"server {observation.Server} sent a second client the result of "
                        + $"a command that was applied only once, at index {reply.Index}");
                }

                HasJudged = true;
                place.IsTold = true;
                RequireAfter(observation, reply.Index, isOnce ? operation.Floor : _calls[propose]);
                break;
            case ErrorReply { Kind: ServerErrorKind.OutcomeUnknown or ServerErrorKind.SessionGone }:
                break;
            case ErrorReply error:
                operation.Refused++;
                if (IsAppliedTooOften(operation, isOnce: false))
                {
                    throw AppliedTooOften(operation, $"when server {observation.Server} replied \"{error.Text}\"");
                }

                break;
            default:
                throw new ViolationException(
                    Name, $"server {observation.Server} replied to a command with {observation.Reply.GetType().Name}");
        }
    }

    private void Answered(in ReplyObservation observation, QueryRequest query, QueryReply reply)
    {
        (ulong, ulong, LogIndex) said =
            (TraceHash.Of(query.Query.Span, 0), TraceHash.Of(reply.Result.Span, 0), PlaceOf(reply.Index));
        if (!_seen.Contains(said))
        {
            throw new ViolationException(Name, $"server {observation.Server} served a query as of index {reply.Index} with a "
                + "result that no state machine gave at that index");
        }

        HasJudged = true;
        LogIndex floor = _calls[query];
        if (query.Stale)
        {
            return;
        }

        if (reply.Index < floor)
        {
            throw new ViolationException(Name, $"server {observation.Server} served a query as of index {reply.Index}, but "
                + $"{floor} was already visible before the request");
        }

        shown.Note(reply.Index);
    }

    // Applies the restores up to an index. From the index of a restore on, the state is the restored one.
    private void FollowRestores(LogIndex through)
    {
        while (KnowsAnswers && _restored < history.Restores.Committed.Count
            && history.Restores.Committed[_restored] is var next && next.Index <= through)
        {
            _restored++;
            ReadOnlySpan<byte> state = next.State.AsSpan()[^TallyMachine.StateBytes..];
            using ISnapshotSink sink = _tally.BeginRestore();
            sink.Write(state);
            sink.Commit();
            _order.Add(next.Index);
            _places[next.Index] = new Place(default, TraceHash.Of(state[..(2 * sizeof(ulong))], 0));
        }
    }

    private void Opened(in ReplyObservation observation, LogIndex session)
    {
        bool isThere = session > LogIndex.Zero && session <= history.Last
            && history.EntryAt(session) is { Kind: EntryKind.Command } entry
            && WireCodec.DecodeCommand(entry.Payload) is SessionCommand { Use.Verb: SessionVerb.Open };
        if (!isThere || !_opened.Add(session, true))
        {
            throw new ViolationException(Name, $"server {observation.Server} replied that session {session} was opened, but "
                + (isThere ? "had already reported that" : "no such entry was committed"));
        }

        RequireAfter(observation, session, _calls[observation.Request]);
    }

    private void RequireAfter(in ReplyObservation observation, LogIndex place, LogIndex floor)
    {
        if (place <= floor)
        {
            throw new ViolationException(Name, $"server {observation.Server} replied that a write took effect at index {place}, "
                + $"but {floor} was already visible before the request");
        }

        shown.Note(place);
    }

    // Bounds how often a command is applied. If clients sent identical commands without a session, it is unknown whose
    // command was applied, but the maximum count is still known.
    private static bool IsAppliedTooOften(Operation operation, bool isOnce) =>
        operation.Applied > operation.Calls - operation.Refused || (isOnce && operation.Applied > 1);

    private ViolationException AppliedTooOften(Operation operation, string when) => new(
        Name, $"a command was sent {operation.Calls} times and refused {operation.Refused} times, but applied "
        + $"{operation.Applied} times {when}");

    private void RequireTally(in AppliedObservation observation)
    {
        _result.ResetWrittenCount();
        _tally.Apply(observation.Entry, _result);
        if (KnowsAnswers && !AnswersMayDiffer && !observation.Result.Span.SequenceEqual(_result.WrittenSpan))
        {
            throw new ViolationException(Name, $"server {observation.Server} applied index {observation.Entry.Index} with a "
                + "result that differs from the committed log");
        }
    }

    private ulong ResultAt(LogIndex place, int length) =>
        place == LogIndex.Zero ? TraceHash.Of(new byte[length], 0) : _places[place].Result;

    // Returns the index of the last command up to an index.
    private LogIndex PlaceOf(LogIndex index)
    {
        int at = _order.BinarySearch(index);
        at = at < 0 ? ~at - 1 : at;
        return at < 0 ? LogIndex.Zero : _order[at];
    }

    private static (LogIndex Session, ulong Command) KeyOf(SessionNumber? number, ulong payload) =>
        number is { } command ? (command.Session, command.Number) : (LogIndex.Zero, payload);

    private sealed class Operation(ulong payload, LogIndex floor)
    {
        public ulong Payload { get; } = payload;

        public LogIndex Floor { get; } = floor;

        public int Calls { get; set; }

        public int Refused { get; set; }

        public int Applied { get; set; }

        /// <summary>
        /// Whether clients used one sequence number for different commands, so that it is unknown which one is applied.
        /// </summary>
        public bool IsMixed { get; set; }
    }

    private sealed class Place((LogIndex Session, ulong Command) key, ulong result)
    {
        public (LogIndex Session, ulong Command) Key { get; } = key;

        public ulong Result { get; } = result;

        public bool IsTold { get; set; }
    }
}
