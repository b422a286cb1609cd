using System.Collections.Concurrent;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Simulation;

namespace RaftSim.Testing;

/// <summary>
/// Checks State Machine Safety on real nodes: at each index, all servers apply the same command with the same result, which is
/// also what its client received. Thread-safe.
/// </summary>
internal sealed class ResultComparison
{
    private readonly ConcurrentDictionary<LogIndex, (string Source, byte[] Command, byte[] Result)> _first = new();
    private volatile string? _violation;

    /// <summary>The first divergence; <see langword="null"/> if there is none.</summary>
    public string? Violation => _violation;

    public IApplyObserver ObserverOf(string server) => new Observer(this, server);

    public void Compare(string source, LogIndex index, ReadOnlyMemory<byte> command, ReadOnlyMemory<byte> result)
    {
        (string other, byte[] otherCommand, byte[] otherResult) =
            _first.GetOrAdd(index, (source, command.ToArray(), result.ToArray()));
        if (!command.Span.SequenceEqual(otherCommand))
        {
            _violation ??= $"a write was lost: index {index} has the command {ByteFormatter.Of(otherCommand)} for {other}, "
                + $"and {ByteFormatter.Of(command.Span)} for {source}";
        }
        else if (!result.Span.SequenceEqual(otherResult))
        {
            _violation ??= $"the command {ByteFormatter.Of(command.Span)} at index {index} has the result "
                + $"{ByteFormatter.Of(otherResult)} for {other}, and {ByteFormatter.Of(result.Span)} for {source}: "
                + "the state machine is not deterministic, or its snapshot lacks a part of the state";
        }
    }

    private sealed class Observer(ResultComparison comparison, string server) : IApplyObserver
    {
        public Lock Gate { get; } = new();

        // Entries without a payload are internal, such as cluster time ticks.
        public void Applied(in AppliedEntry entry, in ApplyResult result)
        {
            if (!entry.Payload.IsEmpty && result.Outcome == ApplyOutcome.Applied)
            {
                comparison.Compare(server, entry.Index, entry.Payload, result.Result);
            }
        }
    }
}
