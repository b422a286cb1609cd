using System.Collections.Immutable;
using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Testing;

/// <summary>
/// The default model of typed client code: each call must act like one command or query of the state machine. It replays the log,
/// in which each call takes effect at one of its own requests, and its other commands are left out.
/// </summary>
/// <remarks>
/// Every command keeps an index and a time of the real log, so results may depend on both. A call is not checked if its outcome
/// or that of one of its commands is unknown, or if the state machine refuses it. Its commands then stay in the log.
/// </remarks>
internal sealed class StateMachineModel(ScheduleRun run)
{
    private const int CandidatesMax = 16;

    private readonly PayloadCodec _codec = run.Cluster.Setup.Codec;
    private readonly Dictionary<LogIndex, Operation> _senders = [];
    private readonly PriorityQueue<Operation, (LogIndex Index, long Called)> _reads = new();
    private readonly Dictionary<Operation, int> _requestsLeft = [];

    // The executions that explain all results so far.
    private List<Candidate> _candidates = [new(new(run.Cluster.Setup), [])];
    private bool _hasDroppedCandidates;

    /// <summary>Throws <see cref="CheckFailedException"/> for a wrong result. Returns the number of checked calls.</summary>
    public int Check(IReadOnlyList<AppliedResult> log)
    {
        foreach (Operation operation in run.Operations.WithoutRepeats().Where(CanCheck))
        {
            AddRequests(operation);
        }

        foreach (AppliedResult applied in log.Where(static one => one.IsCommand || one.Entry.IsTick))
        {
            VisitReadsBefore(applied.Entry.Index);
            _candidates.ForEach(candidate => candidate.Replica.WakeIfDue(applied.Entry));
            if (_senders.TryGetValue(applied.Entry.Index, out Operation? sender))
            {
                Visit(sender, applied.Entry);
            }
            else if (applied.IsCommand)
            {
                _candidates.ForEach(candidate => candidate.Replica.Apply(applied.Entry));
            }
        }

        VisitReadsBefore(new(ulong.MaxValue));
        return _requestsLeft.Count(static operation => operation.Value == 0);
    }

    // A command that only advances the time of the state stays, such as a retry that the state machine deduplicates.
    private static Candidate LeaveOut(Candidate candidate, AppliedEntry? entry)
    {
        if (entry is { } command && !candidate.Replica.IsChangedBy(command.Payload))
        {
            candidate.Replica.Apply(command);
        }

        return candidate;
    }

    private static string KeyOf(Candidate candidate) =>
        $"{string.Join(',', candidate.Completed)} {Convert.ToBase64String(candidate.Replica.Machine.SaveToBytes().Span)}";

    private bool CanCheck(Operation operation) =>
        operation is { Source: OperationSource.ClientCode, Call.Outcome: not RequestOutcome.Unknown }
        && operation.GetUnknownCommands().Count == 0
        && (operation.Call.IsQuery || operation.GetApplied().Length > 0 || IsValid(operation.Call.Payload));

    private bool IsValid(ReadOnlyMemory<byte> command) =>
        CommandValidation.RejectionReason(_candidates[0].Replica.Machine, command) is null;

    private void AddRequests(Operation operation)
    {
        CommandReply[] commands = operation.GetApplied();
        Array.ForEach(commands, command => _senders[command.Index] = operation);

        // A call that returns the result of its only command has taken effect there.
        SortedSet<LogIndex> reads = [];
        bool returnsOnlyResult = commands is [var only] && !operation.Call.IsQuery
            && _codec.HasResult(operation.Call, only.Result);
        if (!returnsOnlyResult)
        {
            IEnumerable<LogIndex> indexes = operation.GetReplies<QueryReply>().Select(static read => read.Index);
            reads.UnionWith(indexes.Select(index => LogIndex.Max(index, operation.AcknowledgedAtCall)));
        }

        if (commands.Length == 0 && reads.Count == 0)
        {
            reads.Add(operation.AcknowledgedAtCall);
        }

        _reads.EnqueueRange(reads.Select(index => (operation, (index, operation.Entry.Called.Order))));
        _requestsLeft[operation] = commands.Length + reads.Count;
    }

    private void VisitReadsBefore(LogIndex index)
    {
        while (_reads.TryPeek(out _, out (LogIndex Index, long) read) && read.Index < index)
        {
            Visit(_reads.Dequeue(), entry: null);
        }
    }

    // Each candidate continues in two ways: the operation takes effect at this request, or at a later one.
    private void Visit(Operation operation, AppliedEntry? entry)
    {
        if (_candidates.Count == 0)
        {
            return;
        }

        long id = operation.Entry.Called.Order;
        _requestsLeft[operation]--;
        bool isLast = _requestsLeft[operation] == 0;
        List<Candidate> next = [];
        List<Candidate> postponed = [];
        ReadOnlyMemory<byte>? expected = null;
        foreach (Candidate candidate in _candidates)
        {
            if (candidate.Completed.Contains(id) || operation.Call.Outcome == RequestOutcome.Failed)
            {
                next.Add(LeaveOut(candidate, entry));
                continue;
            }

            if (!isLast)
            {
                postponed.Add(LeaveOut(candidate with { Replica = candidate.Replica.Clone() }, entry));
            }

            expected = Execute(candidate, operation, entry);
            if (expected is null || _codec.HasResult(operation.Call, expected.Value))
            {
                next.Add(candidate with { Completed = candidate.Completed.Add(id) });
            }
        }

        Keep(isLast ? next.ConvertAll(one => one with { Completed = one.Completed.Remove(id) }) : [.. next, .. postponed]);
        if (_candidates.Count == 0 && !_hasDroppedCandidates)
        {
            throw new CheckFailedException(() => DescribeViolation(operation, expected.GetValueOrDefault()))
            {
                History = new(() => HistoryUpTo(operation)),
            };
        }
    }

    private ReadOnlyMemory<byte>? Execute(Candidate candidate, Operation operation, AppliedEntry? entry)
    {
        ClientRequest call = operation.Call;
        if (call.IsQuery)
        {
            return LeaveOut(candidate, entry).Replica.Query(call.Payload);
        }

        // The client code may complete its command, as with an id or a version.
        ModelReplica replica = candidate.Replica;
        if (entry is { } sent && (IsSameKind(sent.Payload, call.Payload) || !IsValid(call.Payload)))
        {
            return replica.Apply(sent);
        }

        if (!IsValid(call.Payload))
        {
            return null;
        }

        // A call that has decided by a read to send no command leaves no trace, not even its id.
        if (operation.GetReplies<QueryReply>().Any() && !operation.GetAttempts().Any(static one => one.Request is ProposeRequest))
        {
            replica = replica.Clone();
        }

        return replica.Apply((entry ?? replica.LastEntry) with { Payload = call.Payload });
    }

    private bool IsSameKind(ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other) =>
        one.Span.SequenceEqual(other.Span) || string.Equals(_codec.KindOf(one), _codec.KindOf(other), StringComparison.Ordinal);

    private void Keep(List<Candidate> candidates)
    {
        if (candidates.Count > 1)
        {
            candidates = [.. candidates.DistinctBy(KeyOf, StringComparer.Ordinal)];
        }

        _hasDroppedCandidates |= candidates.Count > CandidatesMax;
        _candidates = [.. candidates.Take(CandidatesMax)];
    }

    // Other queries cannot have caused the result.
    private HistoryEntry[] HistoryUpTo(Operation operation) => Array.FindAll(run.Operations.History(), other =>
        other.Called.Order < operation.Entry.Returned?.Order
        && (!other.Operation.IsQuery || other.Called == operation.Entry.Called));

    private string DescribeViolation(Operation operation, ReadOnlyMemory<byte> expected)
    {
        HistoryEntry entry = operation.Entry;
        HistoryEntry[] history = HistoryUpTo(operation);
        string mismatch = HistoryTable.DescribeMismatch(entry, _codec.FormatResult(expected, operation.Call.IsQuery), _codec);
        return "the client code is not linearizable with the state machine as its model."
            + $"{HistoryTable.Of(history, _codec)}\nIf each call counts once, the state machine returns {mismatch}. "
            + $"Possible causes: the client code {HistoryTable.ClientCauses}. If a call is not meant to act like its command or "
            + "query, use WithModel or WithoutModel";
    }

    // Completed has the calls that have taken effect, and have further requests.
    private sealed record Candidate(ModelReplica Replica, ImmutableSortedSet<long> Completed);
}
