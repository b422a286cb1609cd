using System.Buffers;
using RaftSim.Server;
using RaftSim.Simulation.Recording;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks commands with idempotency keys. Every server ends each keyed entry as the <see cref="KeyModel"/> does, so a command is
/// applied at most once while its key is live. A reply is the outcome of an entry that followed its request. A call never reports
/// "no effect" after an attempt that may have had one.
/// </summary>
internal sealed class IdempotencyKeys(AppliedRestores restores) : IBuiltInChecker
{
    private readonly KeyModel _model = new();
    private readonly Lookup<LogIndex, ApplyResult> _expected = new();
    private readonly Lookup<(UInt128 Key, ulong Command), List<ApplyResult>> _outcomes = new();

    // For each request, the last entry that the model had seen when it was made.
    private readonly Lookup<ServerRequest, LogIndex> _calls = new(ReferenceEqualityComparer.Instance);
    private readonly ArrayBufferWriter<byte> _restoring = new();
    private LogIndex _last;

    /// <inheritdoc/>
    public string Name => "idempotency-keys";

    /// <inheritdoc/>
    /// <remarks>Most worlds have no keys.</remarks>
    public bool? HasJudged { get; private set; }

    /// <inheritdoc cref="StateMachineSafety.ResultsMayDiffer"/>
    private bool ResultsMayDiffer { get; set; }

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners)
    {
        listeners.EntryApplied += (server, in entry, in result) => HandleApplied(server.Number, entry, result);
        listeners.KeyedCallEnded += CheckCall;
        listeners.Diverged += _ => ResultsMayDiffer = true;
    }

    /// <summary>Checks any entry that a server has passed to its state machine.</summary>
    private void HandleApplied(int server, in AppliedEntry entry, in ApplyResult result)
    {
        if (entry.Restore is { } step && entry.Index > _last)
        {
            _last = entry.Index;
            HandleRestore(entry, step.Verb);
        }

        if (entry.Key is not { } use)
        {
            return;
        }

        if (entry.Index > _last)
        {
            _last = entry.Index;
            _expected[entry.Index] = _model.Apply(entry, result);
            OutcomesOf(use.Id, entry.SentCommand).Add(_expected[entry.Index]);
        }

        ApplyResult expected = _expected[entry.Index];
        HasJudged = true;
        if ((result.Outcome, result.RepeatOf) != (expected.Outcome, expected.RepeatOf) || !Same(result.Result, expected.Result))
        {
            throw new ViolationException(Name, $"server {server} ended the keyed command at index {entry.Index} as "
                + $"{Describe(result)}, but had to end it as {Describe(expected)}");
        }
    }

    /// <summary>Returns whether the table was full for a request.</summary>
    public bool WasFull(ServerRequest request) => request is ProposeRequest { Key: { } key } command
        && OutcomesOf(KeyModel.IdOf(key), command.Payload).Exists(static one => one.Outcome == ApplyOutcome.TooManyKeys);

    /// <summary>Checks the reply that a client gets for its call, after the replies to its attempts.</summary>
    private void CheckCall(IReadOnlyList<ServerReply> attempts, ServerReply final)
    {
        if (final is ErrorReply { Kind: not ServerErrorKind.OutcomeUnknown } error && !IsFromTable(error)
            && attempts.Any(static reply => reply is ErrorReply { Kind: ServerErrorKind.OutcomeUnknown }))
        {
            throw new ViolationException(Name, $"a call with a key ended in \"{RequestSummary.Summarize(final)}\", which means "
                + "no effect, but the outcome of an earlier attempt is unknown");
        }
    }

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        if (request is ProposeRequest { Key: not null })
        {
            _calls[request] = _last;
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        ServerReply reply = observation.Reply;
        if (observation.Request is not ProposeRequest { Key: { } key } command || (reply is ErrorReply e && !IsFromTable(e)))
        {
            return;
        }

        // The lookup for an invalid command has no payload.
        LogIndex before = _calls[command];
        UInt128 id = KeyModel.IdOf(key);
        IEnumerable<ApplyResult> outcomes = OutcomesOf(id, command.Payload).Concat(OutcomesOf(id, default));
        if (!outcomes.Any(one => one.Index > before && Reports(reply, one)))
        {
            throw new ViolationException(Name, $"server {observation.Server} replied to a keyed command with "
                + $"\"{RequestSummary.Summarize(reply)}\", but no entry after index {before} had that outcome");
        }
    }

    private static bool IsFromTable(ErrorReply error) =>
        error.Kind is ServerErrorKind.KeyReused or ServerErrorKind.AlreadyApplied || error.Reason == ReasonCode.CommandSkipped;

    private static string Describe(in ApplyResult result) =>
        $"{result.Outcome}{(result.RepeatOf > LogIndex.Zero ? $" of index {result.RepeatOf}" : "")} with the result "
            + ByteFormatter.Of(result.Result.Span);

    private void HandleRestore(in AppliedEntry entry, RestoreVerb verb)
    {
        switch (verb)
        {
            case RestoreVerb.Begin:
                _restoring.ResetWrittenCount();
                break;
            case RestoreVerb.Write:
                _restoring.Write(entry.Payload.Span);
                break;
            case RestoreVerb.Commit when !_model.TryRestore(_restoring.WrittenSpan, entry.ClusterTime):
                throw new ViolationException(Name, $"the state restored at index {entry.Index} has a key that no command had");
        }
    }

    // Checkers see log indexes in replies.
    private bool Reports(ServerReply reply, in ApplyResult outcome) => (reply, outcome.Outcome) switch
    {
        (CommandReply done, ApplyOutcome.Applied) => done.Index == outcome.Index && Same(done.Result, outcome.Result),
        (CommandReply done, ApplyOutcome.Repeated) =>
            done.Index == restores.ToLogIndex(outcome.RepeatOf) && Same(done.Result, outcome.Result),
        (ErrorReply { Kind: ServerErrorKind.KeyReused }, ApplyOutcome.KeyReused or ApplyOutcome.SkippedKeyReused) => true,
        (ErrorReply { Kind: ServerErrorKind.AlreadyApplied }, ApplyOutcome.ResultNotKept) => true,
        (ErrorReply { Reason: ReasonCode.CommandSkipped }, ApplyOutcome.Skipped) => true,
        _ => false,
    };

    private bool Same(ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other) =>
        ResultsMayDiffer || one.Span.SequenceEqual(other.Span);

    private List<ApplyResult> OutcomesOf(UInt128 key, ReadOnlyMemory<byte> command)
    {
        (UInt128, ulong) id = (key, TraceHash.Of(command.Span, 0));
        _outcomes.Add(id, []);
        return _outcomes[id];
    }
}
