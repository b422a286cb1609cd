using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>Who sends the requests of an operation.</summary>
internal enum OperationSource
{
    Schedule,
    ClientCode,
    LeaderJob,
}

/// <summary>A request that was sent for an operation.</summary>
/// <param name="Request">The request.</param>
/// <param name="Reply">The server's reply, even if a fault has kept it from the client.</param>
internal sealed record Attempt(ServerRequest Request, ServerReply? Reply)
{
    public RequestOutcome Outcome => Reply is null ? RequestOutcome.Unknown : RequestHistory.OutcomeOf(Reply);

    /// <summary>Identifies a command across its retries, if the cluster deduplicates them.</summary>
    public RetryId? Id => RetryId.Of(Request);
}

/// <summary>
/// A call of a client, from the model's point of view. It is one request, or any number that the user's client code makes.
/// Thread-safe.
/// </summary>
internal sealed class Operation(ScheduleRun run, HistoryEntry called, OperationSource source, RequestFault? fault)
{
    private readonly Lock _gate = new();
    private readonly List<Attempt> _attempts = [];
    private int _commands;
    private HistoryEntry _entry = called;

    /// <summary>The command or query, with the outcome that its caller has seen.</summary>
    public ClientRequest Call => Entry.Operation;

    public OperationSource Source => source;

    /// <summary>The last index that any server had acknowledged at the call.</summary>
    public LogIndex AcknowledgedAtCall { get; } = run.History.LastAcknowledged;

    /// <summary>Its entry in the history, without a position.</summary>
    public HistoryEntry Entry => Volatile.Read(ref _entry);

    public Attempt[] GetAttempts()
    {
        lock (_gate)
        {
            return [.. _attempts];
        }
    }

    /// <summary>Returns the replies to its applied commands, in the order of the log.</summary>
    public CommandReply[] GetApplied() =>
        [.. GetReplies<CommandReply>().DistinctBy(static reply => reply.Index).OrderBy(static reply => reply.Index)];

    public IEnumerable<TReply> GetReplies<TReply>() => GetAttempts().Select(static attempt => attempt.Reply).OfType<TReply>();

    /// <summary>Returns its commands that may have been applied, although no server has acknowledged them.</summary>
    public List<ReadOnlyMemory<byte>> GetUnknownCommands()
    {
        Attempt[] attempts = GetAttempts();
        HashSet<RetryId?> counted =
            [.. attempts.Where(static one => one.Reply is CommandReply).Select(static one => one.Id)];
        List<ReadOnlyMemory<byte>> unknown = [];
        foreach (Attempt attempt in attempts)
        {
            if (attempt is { Request: ProposeRequest command, Outcome: RequestOutcome.Unknown }
                && (attempt.Id is null || counted.Add(attempt.Id)))
            {
                unknown.Add(command.Payload);
            }
        }

        return unknown;
    }

    /// <summary>Returns the fault for its next request; <see langword="null"/> if there is none.</summary>
    public RequestFault? TakeFault(ServerRequest request)
    {
        if (request is not ProposeRequest)
        {
            return null;
        }

        int earlierCommands = Interlocked.Increment(ref _commands) - 1;
        return earlierCommands == fault?.Skip ? fault : null;
    }

    /// <summary>Records a request that was sent for it. The result records the reply.</summary>
    public Action<ServerReply> RecordRequest(ServerRequest request)
    {
        lock (_gate)
        {
            int position = _attempts.Count;
            _attempts.Add(new(request, Reply: null));
            return reply => RecordReply(position, reply);
        }
    }

    /// <summary>
    /// Moves the call of a job's delayed command to now, as if the job had been paused before it. Otherwise the model could order
    /// the command before those of the job's successor, which would hide a missing fencing check.
    /// </summary>
    public void RecordLateDelivery()
    {
        lock (_gate)
        {
            if (source == OperationSource.LeaderJob && _attempts.Count == 1)
            {
                Volatile.Write(ref _entry, Entry with { Called = run.Operations.Now() });
            }
        }
    }

    /// <summary>Records its result.</summary>
    public void Return(ReadOnlyMemory<byte> result) => End(RequestOutcome.Succeeded, result);

    /// <summary>Records that the client code reports it as certainly not applied.</summary>
    public void Fail() => End(RequestOutcome.Failed, default);

    /// <summary>Returns its entry in the history; <see langword="null"/> if it has certainly had no effect.</summary>
    /// <param name="unacknowledged">The commands in the log whose clients got no response.</param>
    public HistoryEntry? ToEntry(UnacknowledgedCommands unacknowledged)
    {
        HistoryEntry entry = Entry;
        CommandReply[] applied = GetApplied();
        List<ReadOnlyMemory<byte>> unknown = GetUnknownCommands();

        // A state machine that deduplicates a retry repeats the first result.
        CommandReply? effective = Array.Find(applied, reply => reply.Result.Span.SequenceEqual(applied[^1].Result.Span));
        LogIndex? lastApplied = unknown.Select(unacknowledged.Claim).Append(effective?.Index).Max();
        if (lastApplied is { } index)
        {
            bool hasEffect = !entry.Operation.IsQuery || entry.Operation.Outcome == RequestOutcome.Succeeded;
            return hasEffect ? entry with { Position = new(index, IsQuery: false) } : null;
        }

        if (entry.Operation.Outcome == RequestOutcome.Succeeded)
        {
            QueryReply? read = GetReplies<QueryReply>().LastOrDefault();
            return entry with { Position = new(read?.Index ?? AcknowledgedAtCall, IsQuery: true) };
        }

        bool mayHaveEffect = unknown.Exists(unacknowledged.MayContain) || GetAttempts().Any(MayHaveSetConfiguration);
        return mayHaveEffect && !entry.Operation.IsQuery ? entry : null;
    }

    private static bool MayHaveSetConfiguration(Attempt attempt) => attempt
        is { Request: SetAutopilotConfigRequest, Outcome: RequestOutcome.Unknown }
        or { Reply: SetAutopilotConfigReply { Applied: true } };

    private void RecordReply(int position, ServerReply reply)
    {
        lock (_gate)
        {
            _attempts[position] = _attempts[position] with { Reply = reply };
        }

        if (source != OperationSource.ClientCode && reply is not ErrorReply)
        {
            Return(RequestHistory.ResultOf(reply));
        }
    }

    private void End(RequestOutcome outcome, ReadOnlyMemory<byte> result)
    {
        ClientRequest ended = new(Call.IsQuery, Call.Payload) { Outcome = outcome, Result = result };
        Volatile.Write(ref _entry, Entry with { Operation = ended, Returned = run.Operations.Now() });
    }
}
