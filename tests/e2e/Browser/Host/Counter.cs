using System.Buffers;
using RaftSim.Server;

namespace BrowserHost;

/// <summary>Counts its commands. It has no snapshots, so only an operator can skip a failed command.</summary>
internal sealed class Counter : IStateMachine
{
    /// <summary>The failed command.</summary>
    public const byte FailsAt = 13;

    private ulong _count;

    /// <inheritdoc/>
    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        if (entry.Payload.Span is [FailsAt])
        {
            throw new InvalidOperationException("The command fails.");
        }

        Interlocked.Increment(ref _count);
    }

    /// <inheritdoc/>
    public ulong? GetStateChecksum() => Interlocked.Read(ref _count);

    /// <summary>Changes the count on this server only.</summary>
    public void Drift() => Interlocked.Add(ref _count, 1_000);
}
