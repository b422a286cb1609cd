using DotNext.IO.Log;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>A message that ends with an error after its entries, as when a connection breaks.</summary>
/// <typeparam name="TEntry">The type of the entries.</typeparam>
internal sealed class TruncatedMessage<TEntry>(TEntry[] entries) : ILogEntryProducer<TEntry>
    where TEntry : ILogEntry
{
    private int _next;

    public long RemainingCount => entries.Length + 1 - _next;

    public TEntry Current => entries[_next - 1];

    public ValueTask<bool> MoveNextAsync() => _next++ < entries.Length
        ? ValueTask.FromResult(true) : ValueTask.FromException<bool>(new IOException("the connection broke"));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
