using System.Buffers;
using System.Runtime.InteropServices;
using RaftSim.Runtime;
using DotNextEntry = DotNext.Net.Cluster.Consensus.Raft.StateMachine.LogEntry;

namespace RaftSim.DotNext;

/// <summary>Releases the resident memory of log pages after use, because DotNext keeps every page mapped.</summary>
internal static class MappedPages
{
    // With small entries, a page is released only once per this many bytes.
    private const int StepBytes = 64 << 10;

    /// <summary>Releases the pages of an entry. Must be called within the read that has returned it.</summary>
    public static void Release(in DotNextEntry entry)
    {
        if (entry.IsSnapshot || !entry.TryGetPayload(out ReadOnlySequence<byte> payload))
        {
            return;
        }

        foreach (ReadOnlyMemory<byte> segment in payload)
        {
            if (MemoryMarshal.TryGetMemoryManager(segment, out MemoryManager<byte>? page, out int start, out int length)
                && start / StepBytes != (start + length) / StepBytes
                && page.GetSpan() is { Length: StoredEntries.DataPageBytes } pageBytes)
            {
                MappedMemory.Release(pageBytes);
            }
        }
    }
}
