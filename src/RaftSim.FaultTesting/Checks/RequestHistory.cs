using System.Buffers.Binary;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>
/// Sends the requests of a run, and checks each response against those that had arrived before it was sent. Thread-safe.
/// </summary>
/// <remarks>
/// Nothing is known about the user's state machine, so its requests are checked by their log indexes. Values are checked on
/// counters in cluster records, like those of ACLs, which share the log, the snapshots and the read path with the state
/// machine. A counter is monotonic and updated by check-and-set, so its history is linearizable if no response regresses and
/// each value is written once.
/// </remarks>
internal sealed class RequestHistory(ClusterDriver cluster)
{
    private const string Prefix = "fault-test/";
    private const int RefusalsMin = 10;

    private readonly Lock _gate = new();
    private readonly List<ClientRequest> _requests = [];
    private readonly Dictionary<RetryId, int> _retriedCommands = [];
    private readonly List<(ClientRequest Request, string Error)> _refusals = [];
    private readonly Dictionary<string, CounterValue> _counters = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Counter, long Value), LogIndex> _writtenAt = [];
    private readonly HashSet<LogIndex> _acknowledged = [];
    private LogIndex _lastWrite;
    private LogIndex _lastCommand;
    private LogIndex _lastRead;
    private volatile string? _violation;

    /// <summary>The first violation; <see langword="null"/> if there is none.</summary>
    public string? Violation => _violation;

    /// <summary>The highest index in a response to a command or query.</summary>
    public LogIndex LastAcknowledged => Locked(() => LogIndex.Max(_lastCommand, _lastRead));

    /// <summary>Called after each acknowledged write.</summary>
    public Action? Acknowledged { get; set; }

    /// <summary>The commands and queries for the state machine. Retries in a session or with a key count once.</summary>
    public IReadOnlyList<ClientRequest> Requests => Locked(() => _requests.ToArray());

    /// <summary>Returns what a response tells about its request.</summary>
    public static RequestOutcome OutcomeOf(ServerReply reply) => reply switch
    {
        ErrorReply { Kind: ServerErrorKind.OutcomeUnknown or ServerErrorKind.SessionGone } => RequestOutcome.Unknown,

        // It was applied, but there is neither a result nor an index to check.
        ErrorReply { Kind: ServerErrorKind.AlreadyApplied } => RequestOutcome.Unknown,
        ErrorReply => RequestOutcome.Failed,
        _ => RequestOutcome.Succeeded,
    };

    /// <summary>Returns whether an error is about the request, and not about a server that is down.</summary>
    public static bool IsRefusal(ErrorReply error) =>
        error is { Kind: ServerErrorKind.Refused, Reason: not ReasonCode.Unavailable };

    /// <summary>Returns the state machine's result in a response.</summary>
    public static ReadOnlyMemory<byte> ResultOf(ServerReply reply) =>
        (reply as CommandReply)?.Result ?? (reply as QueryReply)?.Result ?? default;

    /// <summary>Returns the distinct queries so far.</summary>
    public byte[][] Queries() =>
    [
        .. Requests.Where(static request => request.IsQuery).Select(static request => request.Payload.ToArray())
            .DistinctBy(Convert.ToHexString, StringComparer.Ordinal),
    ];

    /// <summary>Sends a request. If it is for the state machine, records it with its outcome.</summary>
    public void SendAndRecord(int server, ServerRequest request, Action<ServerReply> responded)
    {
        if (ClientRequest.Of(request) is not { } sent)
        {
            Send(server, request, responded);
            return;
        }

        (int position, RequestOutcome earlier) = Locked(() => Add(sent, RetryId.Of(request)));
        Send(server, request, reply =>
        {
            // A failed retry says nothing about the attempts before it.
            RequestOutcome last = OutcomeOf(reply);
            RequestOutcome outcome = last == RequestOutcome.Failed ? earlier : last;
            lock (_gate)
            {
                Update(position, new(sent.IsQuery, sent.Payload) { Outcome = outcome, Result = ResultOf(reply) });
                if (reply is ErrorReply refusal && IsRefusal(refusal))
                {
                    _refusals.Add((sent, refusal.Text));
                }
            }

            responded(reply);
        });
    }

    /// <summary>Describes a run in which all commands or all queries were refused.</summary>
    public string? DescribeIfAllRefused() => Locked(() =>
    {
        foreach ((bool isQuery, int count) in _refusals.CountBy(static refusal => refusal.Request.IsQuery))
        {
            bool hasSuccess = _requests.Exists(one => one.IsQuery == isQuery && one.Outcome == RequestOutcome.Succeeded);
            if (count >= RefusalsMin && !hasSuccess)
            {
                (ClientRequest first, string error) = _refusals.Find(refusal => refusal.Request.IsQuery == isQuery);
                string kind = isQuery ? "query" : "command";
                return $"every {kind} was refused; {cluster.Setup.Codec.FormatRequest(first.Payload, isQuery)}: {error}";
            }
        }

        return null;
    });

    /// <summary>Adds 1 to a counter, if it still has the highest value observed in any response.</summary>
    public void Increment(int server, string counter, Action<ServerReply> responded)
    {
        CounterValue highest = Locked(() => _counters.GetValueOrDefault(Prefix + counter));
        byte[] next = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(next, highest.Value + 1);
        Send(server, new WriteRecordsRequest([new(Prefix + counter, next) { Cas = highest.Index.Value }]), responded);
    }

    /// <summary>Reads all counters.</summary>
    public void Read(int server, Action<ServerReply> responded) => Send(server, new GetRecordsRequest(Prefix), responded);

    /// <summary>Sends any request, and checks its response.</summary>
    public void Send(int server, ServerRequest request, Action<ServerReply> responded)
    {
        ObservedState before =
            Locked(() => new ObservedState(_lastWrite, _lastCommand, request is GetRecordsRequest ? [.. _counters] : []));
        cluster.Send(server, request, reply =>
        {
            if (Locked(() => Check(request, reply, before)) is { } violation)
            {
                _violation ??= $"{violation} (through s{server})";
            }

            if (reply is CommandReply or WriteRecordsReply { Applied: true })
            {
                Acknowledged?.Invoke();
            }

            responded(reply);
        });
    }

    private static long ValueOf(ReadOnlyMemory<byte>? bytes) =>
        bytes is { } set ? BinaryPrimitives.ReadInt64LittleEndian(set.Span) : 0;

    // Returns the position of a request, and the outcome of its earlier attempts.
    private (int Position, RequestOutcome Earlier) Add(ClientRequest sent, RetryId? retried)
    {
        if (retried is { } id && !_retriedCommands.TryAdd(id, _requests.Count))
        {
            int position = _retriedCommands[id];
            RequestOutcome earlier = _requests[position].Outcome;
            Update(position, sent);
            return (position, earlier);
        }

        _requests.Add(sent);
        return (_requests.Count - 1, RequestOutcome.Failed);
    }

    // A delayed attempt may follow a successful retry.
    private void Update(int position, ClientRequest request)
    {
        if (_requests[position].Outcome != RequestOutcome.Succeeded)
        {
            _requests[position] = request;
        }
    }

    private string? Check(ServerRequest request, ServerReply reply, ObservedState before)
    {
        switch (request, reply)
        {
            case (_, CommandReply command):
                _lastCommand = LogIndex.Max(_lastCommand, command.Index);

                // The response to a retry has the index of the first attempt.
                return RetryId.Of(request) is not null ? null : CheckWrite(command.Index, before);
            case (QueryRequest { Stale: false }, QueryReply query) when query.Index < before.LastCommand:
                return $"a read was stale: it saw index {query.Index} after a command at {before.LastCommand} was acknowledged";
            case (_, QueryReply query):
                _lastRead = LogIndex.Max(_lastRead, query.Index);
                return null;
            case (WriteRecordsRequest { Writes: [var write] }, WriteRecordsReply { Applied: true } written):
                return CheckWrite(written.Index, before) ?? Observe(write.Name, new(ValueOf(write.Value), written.Index));
            case (_, RecordsReply { Records: { } records }):
                return CheckRead(records, before);
            default:
                return null;
        }
    }

    private string? CheckWrite(LogIndex index, ObservedState before)
    {
        _lastWrite = LogIndex.Max(_lastWrite, index);
        return index > before.LastWrite && _acknowledged.Add(index)
            ? null
            : $"a write was lost: index {index} was acknowledged although the acknowledged log had reached it";
    }

    private string? CheckRead(IReadOnlyList<ClusterRecord> records, ObservedState before)
    {
        foreach ((string counter, CounterValue highest) in before.Counters)
        {
            long value =
                ValueOf(records.FirstOrDefault(one => string.Equals(one.Name, counter, StringComparison.Ordinal))?.Value);
            if (value < highest.Value)
            {
                return $"a write was lost or a read was stale: a counter had {value} after it had {highest.Value}";
            }
        }

        return records.Select(record => Observe(record.Name, new(ValueOf(record.Value), record.ModifyIndex)))
            .FirstOrDefault(static violation => violation is not null);
    }

    private string? Observe(string counter, CounterValue seen)
    {
        CounterValue highest = _counters.GetValueOrDefault(counter);
        _counters[counter] = highest.Value > seen.Value ? highest : seen;
        _writtenAt.TryAdd((counter, seen.Value), seen.Index);
        LogIndex first = _writtenAt[(counter, seen.Value)];
        return first != seen.Index
            ? $"a write was lost: check-and-set took a counter to {seen.Value} at index {first}, and again at {seen.Index}"
            : null;
    }

    private T Locked<T>(Func<T> action)
    {
        lock (_gate)
        {
            return action();
        }
    }

    private readonly record struct CounterValue(long Value, LogIndex Index);

    // The indexes and counter values that had been observed when a request was sent.
    private sealed record ObservedState(LogIndex LastWrite, LogIndex LastCommand, KeyValuePair<string, CounterValue>[] Counters);
}
