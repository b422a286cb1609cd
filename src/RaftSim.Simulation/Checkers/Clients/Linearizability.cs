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
internal sealed class Linearizability(CommitHistory history, LastObservedIndex observed) : IBuiltInChecker
{
    // For each request, the highest index that any client had observed when the request was made.
    private readonly Lookup<ServerRequest, LogIndex> _calls = new(ReferenceEqualityComparer.Instance);

    // Commands by session and sequence number. Those without a session are identified by a hash of their bytes.
    private readonly Lookup<(LogIndex Session, ulong Command), Operation> _operations = new();
    private readonly Lookup<LogIndex, AppliedCommand> _applied = new();
    private readonly List<LogIndex> _order = [];
    private readonly Lookup<(ulong Query, ulong Result, LogIndex Index), bool> _queryResults = new();
    private readonly Lookup<LogIndex, bool> _openedSessions = new();
    private readonly TallyMachine _tally = new();
    private readonly ArrayBufferWriter<byte> _result = new();
    private int _restored;

    /// <inheritdoc cref="StateMachineSafety.ResultsMayDiffer"/>
    private bool ResultsMayDiffer { get; set; }

    /// <inheritdoc/>
    public string Name => "linearizability";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>
    /// Whether the state machines are <see cref="TallyMachine"/>, whose results the checker can calculate.
    /// </summary>
    public bool KnowsResults { get; set; }

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners) => listeners.Diverged += _ => ResultsMayDiffer = true;

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        _calls.Add(request, observed.Last);
        if (request is not ProposeRequest propose)
        {
            return;
        }

        ulong payload = HashOf(propose.Payload);
        if (!_operations.TryFind(KeyOf(propose.Session, payload), out Operation operation))
        {
            operation = new Operation(payload, observed.Last);
            _operations[KeyOf(propose.Session, payload)] = operation;
        }

        operation.Calls++;
        operation.IsAmbiguous |= operation.Payload != payload;
    }

    /// <inheritdoc/>
    public void Applied(in AppliedObservation observation)
    {
        AppliedEntry entry = observation.Entry;
        ApplyRestores(entry.Index);
        if (_order.Count > 0 && entry.Index <= _order[^1])
        {
            // Another server, or an earlier incarnation, has already applied this index. StateMachineSafety checks that
            // both results are equal.
            return;
        }

        ulong payload = HashOf(entry.SentCommand);
        (LogIndex, ulong) key = KeyOf(entry.Session?.Target, payload);
        if (!_operations.TryFind(key, out Operation operation) || (!operation.IsAmbiguous && operation.Payload != payload))
        {
            throw new ViolationException(Name,
                $"server {observation.Server} applied at index {entry.Index} a command that no client sent");
        }

        operation.Applied++;
        if (IsAppliedTooOften(operation, isDeduplicated: entry.Session is not null))
        {
            throw AppliedTooOften(operation, $"when server {observation.Server} applied index {entry.Index}");
        }

        ulong result = TraceHash.Of(observation.Result.Span, 0);
        _order.Add(entry.Index);
        _applied[entry.Index] = new AppliedCommand(key, result);
        CheckTallyResult(observation);
    }

    /// <inheritdoc/>
    public void Queried(in QueryObservation observation)
    {
        ApplyRestores(observation.Applied);
        LogIndex point = LastCommandAt(observation.Applied);
        ulong result = TraceHash.Of(observation.Result.Span, 0);
        _queryResults.Add((TraceHash.Of(observation.Query.Span, 0), result, point), true);
        if (KnowsResults && result != ResultAt(point, observation.Result.Length))
        {
            throw new ViolationException(Name, $"server {observation.Server} lets a query see a state other than that of index "
                + $"{point}, the last command it has applied");
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        switch (observation.Request, observation.Reply)
        {
            case (ProposeRequest propose, _):
                CheckReply(observation, propose);
                break;
            case (QueryRequest query, QueryReply reply):
                CheckReply(observation, query, reply);
                break;
            case (OpenSessionRequest, SessionReply reply):
                CheckOpened(observation, reply.Session);
                break;
        }
    }

    /// <summary>Returns whether bytes are the state of a <see cref="TallyMachine"/> after an applied index.</summary>
    public bool CatchUpAndCompareState(LogIndex index, ReadOnlySpan<byte> state)
    {
        // The state contains the result of the last command twice.
        const int resultBytes = 2 * sizeof(ulong);
        ApplyRestores(index);

        // The time of a scheduled wake-up may precede the tally.
        if (state.Length == sizeof(long) + TallyMachine.StateBytes)
        {
            state = state[sizeof(long)..];
        }

        return state.Length == TallyMachine.StateBytes && state[resultBytes..].SequenceEqual(state[..^resultBytes])
            && (ResultsMayDiffer || TraceHash.Of(state[..resultBytes], 0) == ResultAt(LastCommandAt(index), resultBytes));
    }

    private static ulong HashOf(ReadOnlyMemory<byte> command) => TraceHash.Of(command.Span, 0);

    private void CheckReply(in ReplyObservation observation, ProposeRequest propose)
    {
        ulong payload = HashOf(propose.Payload);
        (LogIndex, ulong) key = KeyOf(propose.Session, payload);
        Operation operation = _operations[key];
        switch (observation.Reply)
        {
            case CommandReply reply:
                if (!_applied.TryFind(reply.Index, out AppliedCommand point)
                    || point.Key != key || (point.Result != TraceHash.Of(reply.Result.Span, 0) && !ResultsMayDiffer))
                {
                    throw new ViolationException(Name, $"server {observation.Server} replied that a command was applied at "
                        + $"index {reply.Index}, but that is not what was applied there");
                }

                // A command that is retried in a session or with a key is one operation, which begins with the first request.
                bool isDeduplicated = propose.Session is not null || propose.Key is not null;
                if (point.IsReported && !isDeduplicated)
                {
                    throw new ViolationException(Name, $"server {observation.Server} sent a second client the result of "
                        + $"a command that was applied only once, at index {reply.Index}");
                }

                HasJudged = true;
                point.IsReported = true;
                RequireAfter(observation, reply.Index, isDeduplicated ? operation.LowerBound : _calls[propose]);
                break;
            case ErrorReply { Kind: ServerErrorKind.OutcomeUnknown or ServerErrorKind.SessionGone }:
                break;
            case ErrorReply error:
                operation.Rejected++;
                if (IsAppliedTooOften(operation, isDeduplicated: false))
                {
                    throw AppliedTooOften(operation, $"when server {observation.Server} replied \"{error.Text}\"");
                }

                break;
            default:
                throw new ViolationException(
                    Name, $"server {observation.Server} replied to a command with {observation.Reply.GetType().Name}");
        }
    }

    private void CheckReply(in ReplyObservation observation, QueryRequest query, QueryReply reply)
    {
        (ulong, ulong, LogIndex) claimed =
            (TraceHash.Of(query.Query.Span, 0), TraceHash.Of(reply.Result.Span, 0), LastCommandAt(reply.Index));
        if (!_queryResults.Contains(claimed))
        {
            throw new ViolationException(Name, $"server {observation.Server} served a query as of index {reply.Index} with a "
                + "result that no state machine gave at that index");
        }

        HasJudged = true;
        LogIndex lowerBound = _calls[query];
        if (query.Stale)
        {
            return;
        }

        if (reply.Index < lowerBound)
        {
            throw new ViolationException(Name, $"server {observation.Server} served a query as of index {reply.Index}, but "
                + $"{lowerBound} was already visible before the request");
        }

        observed.Record(reply.Index);
    }

    // Applies the restores up to an index. From the index of a restore on, the state is the restored one.
    private void ApplyRestores(LogIndex through)
    {
        while (KnowsResults && _restored < history.Restores.Committed.Count
            && history.Restores.Committed[_restored].Index <= through)
        {
            RestoreHistory.CompletedRestore next = history.Restores.Committed[_restored];
            _restored++;
            ReadOnlySpan<byte> state = next.State.AsSpan()[^TallyMachine.StateBytes..];
            using ISnapshotSink sink = _tally.BeginRestore();
            sink.Write(state);
            sink.Commit();
            _order.Add(next.Index);
            _applied[next.Index] = new AppliedCommand(default, TraceHash.Of(state[..(2 * sizeof(ulong))], 0));
        }
    }

    private void CheckOpened(in ReplyObservation observation, LogIndex session)
    {
        bool isCommitted = session > LogIndex.Zero && session <= history.Last
            && history.EntryAt(session) is { Kind: EntryKind.Command } entry
            && WireCodec.DecodeCommand(entry.Payload) is SessionCommand { Use.Verb: SessionVerb.Open };
        if (!isCommitted || !_openedSessions.Add(session, true))
        {
            throw new ViolationException(Name, $"server {observation.Server} replied that session {session} was opened, but "
                + (isCommitted ? "had already reported that" : "no such entry was committed"));
        }

        RequireAfter(observation, session, _calls[observation.Request]);
    }

    private void RequireAfter(in ReplyObservation observation, LogIndex point, LogIndex lowerBound)
    {
        if (point <= lowerBound)
        {
            throw new ViolationException(Name, $"server {observation.Server} replied that a write took effect at index {point}, "
                + $"but {lowerBound} was already visible before the request");
        }

        observed.Record(point);
    }

    // Bounds how often a command is applied. If clients sent identical commands without a session, it is unknown whose
    // command was applied, but the maximum count is still known.
    private static bool IsAppliedTooOften(Operation operation, bool isDeduplicated) =>
        operation.Applied > operation.Calls - operation.Rejected || (isDeduplicated && operation.Applied > 1);

    private ViolationException AppliedTooOften(Operation operation, string when) => new(
        Name, $"a command was sent {operation.Calls} times and refused {operation.Rejected} times, but applied "
        + $"{operation.Applied} times {when}");

    private void CheckTallyResult(in AppliedObservation observation)
    {
        _result.ResetWrittenCount();
        _tally.Apply(observation.Entry, _result);
        if (KnowsResults && !ResultsMayDiffer && !observation.Result.Span.SequenceEqual(_result.WrittenSpan))
        {
            throw new ViolationException(Name, $"server {observation.Server} applied index {observation.Entry.Index} with a "
                + "result that differs from the committed log");
        }
    }

    private ulong ResultAt(LogIndex point, int length) =>
        point == LogIndex.Zero ? TraceHash.Of(new byte[length], 0) : _applied[point].Result;

    // Returns the index of the last command up to an index.
    private LogIndex LastCommandAt(LogIndex index)
    {
        int at = _order.BinarySearch(index);
        if (at < 0)
        {
            at = ~at - 1;
        }

        return at < 0 ? LogIndex.Zero : _order[at];
    }

    private static (LogIndex Session, ulong Command) KeyOf(SessionNumber? number, ulong payload) =>
        number is { } command ? (command.Session, command.Number) : (LogIndex.Zero, payload);

    private sealed class Operation(ulong payload, LogIndex lowerBound)
    {
        public ulong Payload { get; } = payload;

        public LogIndex LowerBound { get; } = lowerBound;

        public int Calls { get; set; }

        public int Rejected { get; set; }

        public int Applied { get; set; }

        /// <summary>
        /// Whether clients used one sequence number for different commands, so that it is unknown which one is applied.
        /// </summary>
        public bool IsAmbiguous { get; set; }
    }

    private sealed class AppliedCommand((LogIndex Session, ulong Command) key, ulong result)
    {
        public (LogIndex Session, ulong Command) Key { get; } = key;

        public ulong Result { get; } = result;

        public bool IsReported { get; set; }
    }
}
