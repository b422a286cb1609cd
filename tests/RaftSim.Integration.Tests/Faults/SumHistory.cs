using System.Collections.Concurrent;
using System.Diagnostics;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>The requests of callers to a cluster of <see cref="SumMachine"/>s, and their replies.</summary>
internal sealed class SumHistory
{
    private readonly ConcurrentQueue<RecordedOperation<SumOperation>> _operations = new();
    private long _highest;
    private volatile TaskCompletionSource _acknowledged = new();
    private volatile string? _loss;

    /// <summary>
    /// Describes a reply that lacks a write acknowledged before the request, or is <see langword="null"/> if every
    /// reply was correct. This is detected at once, because the sum never decreases.
    /// </summary>
    public string? Loss => _loss;

    /// <summary>Waits for the next acknowledged write.</summary>
    public Task NextWriteAsync()
    {
        TaskCompletionSource next = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _acknowledged = next;
        return next.Task;
    }

    /// <summary>Adds 1 or queries the sum. Returns whether this has certainly succeeded.</summary>
    public async Task<bool> AskAsync(IOperator server, bool isCommand)
    {
        long known = Interlocked.Read(ref _highest);
        long called = Stopwatch.GetTimestamp();
        ServerReply reply = await server.RequestAsync(isCommand ? SumMachine.Add(1) : new QueryRequest(new byte[] { 1 }));
        if (reply is CommandReply or QueryReply)
        {
            long sum = SumMachine.SumOf(reply);
            _operations.Enqueue(new(new(isCommand, sum), called, Stopwatch.GetTimestamp()));
            if (sum < known + (isCommand ? 1 : 0))
            {
                _loss ??= $"{(isCommand ? "a write" : "a read")} was answered with {sum} after {known} had been acknowledged";
            }

            Raise(sum);
            if (isCommand)
            {
                _acknowledged.TrySetResult();
            }

            return true;
        }

        if (isCommand && reply is ErrorReply { Kind: ServerErrorKind.OutcomeUnknown })
        {
            _operations.Enqueue(new(new(isCommand, null), called, null));
        }

        return false;
    }

    /// <summary>
    /// Returns the problem of the history, or <see langword="null"/> if it is valid. No request may be in progress.
    /// </summary>
    public string? Judge()
    {
        if (Loss is { } loss)
        {
            return loss;
        }

        RecordedOperation<SumOperation>[] history = [.. _operations];
        HistoryVerdict verdict = HistorySearch.Judge(new SumModel(), history);
        return verdict is { IsDecided: true, IsLinearizable: false }
            ? $"{history[verdict.Stuck!.Value]} fits nowhere into a history of {history.Length} operations"
            : null;
    }

    private void Raise(long sum)
    {
        long highest = Interlocked.Read(ref _highest);
        while (highest < sum)
        {
            long found = Interlocked.CompareExchange(ref _highest, sum, highest);
            highest = found == highest ? sum : found;
        }
    }
}

/// <summary>An operation that adds 1 or queries the sum.</summary>
/// <param name="IsCommand">Whether the operation adds 1.</param>
/// <param name="Sum">The sum in the reply, or <see langword="null"/> if it is unknown.</param>
internal readonly record struct SumOperation(bool IsCommand, long? Sum);

/// <summary>The sequential model of a <see cref="SumMachine"/>.</summary>
internal sealed class SumModel : ISequentialModel<long, SumOperation>
{
    /// <inheritdoc/>
    public long Initial => 0;

    /// <inheritdoc/>
    public bool TryApply(long state, SumOperation operation, out long after)
    {
        after = operation.IsCommand ? state + 1 : state;
        return operation.Sum is null || operation.Sum == after;
    }
}
