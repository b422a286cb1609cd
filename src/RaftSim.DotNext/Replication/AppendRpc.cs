using DotNext.IO;
using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using DotNextEntry = DotNext.Net.Cluster.Consensus.Raft.StateMachine.LogEntry;

namespace RaftSim.DotNext;

/// <summary>One message with entries from a leader to a follower, and the follower's response.</summary>
/// <param name="sender">Sends the entries and returns the response.</param>
/// <param name="term">The term of the leader.</param>
/// <param name="limits">
/// The size limits of a message. DotNext would send all of a follower's missing entries in one message.
/// </param>
internal sealed class AppendRpc(
    ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>> sender, long term, AppendLimits limits)
    : ILogEntryConsumer<IRaftLogEntry, Result<ReplicationStatus>>
{
    // Larger messages may take seconds to send, so they are copied and sent after the read. A read holds a log lock, compaction
    // waits for that lock, and all appends wait for compaction.
    private const long BytesUnderLockMax = 64 << 10;

    private BufferedEntry[]? _buffered;
    private PlaceholderSnapshot? _snapshot;

    /// <summary>Whether even a small message is sent after the read, so that this follower can never delay the leader.</summary>
    public bool NeverHoldsLock { get; init; }

    /// <summary>The last index that the follower has acknowledged, or 0.</summary>
    public long AckedIndex { get; private set; }

    /// <summary>Whether the snapshot was sent instead of entries.</summary>
    public bool IsSnapshot { get; private set; }

    /// <summary>Whether the limits have left entries for the next message.</summary>
    public bool IsPartial { get; private set; }

    /// <inheritdoc/>
    public bool LogEntryMetadataOnly => sender.LogEntryMetadataOnly;

    /// <summary>Sends the first entries of a range, or the snapshot that has replaced them.</summary>
    public async ValueTask<Result<ReplicationStatus>> SendAsync(WriteAheadLog log, long from, long to, CancellationToken token)
    {
        Result<ReplicationStatus> response = await log.ReadAsync(this, from, to, token).ConfigureAwait(false);
        if (_snapshot is not null)
        {
            return await SendAsync<PlaceholderSnapshot,
                PlaceholderSnapshot[]>([_snapshot], _snapshot.Index, token).ConfigureAwait(false);
        }

        return _buffered is null
            ? response
            : await SendAsync<BufferedEntry, BufferedEntry[]>(_buffered, null, token).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask<Result<ReplicationStatus>> ReadAsync<TEntry, TList>(
        TList entries, long? snapshotIndex, CancellationToken token)
        where TEntry : IRaftLogEntry
        where TList : IReadOnlyList<TEntry>
    {
        (int count, long bytes) = snapshotIndex is null ? limits.Fit<TEntry, TList>(entries) : (entries.Count, 0);
        IsPartial = count < entries.Count;
        IsSnapshot = snapshotIndex is not null;
        Result<ReplicationStatus> response = default;
        if (NeverHoldsLock && snapshotIndex is { } end)
        {
            _snapshot = new(new(new((ulong)end), new((ulong)entries[0].Term)));
        }
        else if (NeverHoldsLock || bytes > BytesUnderLockMax)
        {
            _buffered = new BufferedEntry[count];
            for (int i = 0; i < count; i++)
            {
                TEntry entry = entries[i];
                byte[] content = await entry.ToByteArrayAsync(token: token).ConfigureAwait(false);
                _buffered[i] = new(entry.Term, content) { CommandId = entry.CommandId, IsConfiguration = entry.IsConfiguration };
            }
        }
        else
        {
            response = IsPartial
                ? await SendAsync<TEntry, TEntry[]>([.. entries.Take(count)], snapshotIndex, token).ConfigureAwait(false)
                : await SendAsync<TEntry, TList>(entries, snapshotIndex, token).ConfigureAwait(false);
        }

        for (int i = 0; i < count; i++)
        {
            if (entries[i] is DotNextEntry stored)
            {
                MappedPages.Release(stored);
            }
        }

        return response;
    }

    private async ValueTask<Result<ReplicationStatus>> SendAsync<TEntry, TList>(
        TList entries, long? snapshotIndex, CancellationToken token)
        where TEntry : IRaftLogEntry
        where TList : IReadOnlyList<TEntry>
    {
        Result<ReplicationStatus> response =
            await sender.ReadAsync<TEntry, TList>(entries, snapshotIndex, token).ConfigureAwait(false);
        if (snapshotIndex is { } end && response.Value.Result == HeartbeatResult.Rejected && response.Term <= term)
        {
            // A follower rejects a snapshot that it already has. This happens when its first response was lost, and DotNext
            // would then send the same snapshot forever.
            response = new() { Term = response.Term, Value = new() { Result = HeartbeatResult.Replicated, LastIndex = end } };
        }

        if (response.Value.Result is HeartbeatResult.ReplicatedWithLeaderTerm or HeartbeatResult.Replicated)
        {
            AckedIndex = response.Value.LastIndex;
        }

        return response;
    }
}

/// <summary>The size limits of one message to a follower.</summary>
/// <param name="Entries">The maximum number of entries.</param>
/// <param name="Bytes">The maximum total payload size. The first entry may exceed it.</param>
internal readonly record struct AppendLimits(int Entries, long Bytes)
{
    /// <summary>No entries: an empty probe message.</summary>
    public static AppendLimits Probe => default;

    /// <summary>Returns the limits that a server's settings give.</summary>
    public static AppendLimits Of(Server.ServerOptions options) => new(options.AppendEntriesMax, options.AppendBytesMax);

    /// <summary>Returns how many of the first entries fit, and their bytes.</summary>
    /// <typeparam name="TEntry">The type of the entries.</typeparam>
    /// <typeparam name="TList">The type of the list.</typeparam>
    public (int Count, long Bytes) Fit<TEntry, TList>(TList entries)
        where TEntry : IRaftLogEntry
        where TList : IReadOnlyList<TEntry>
    {
        int count = 0;
        long bytes = 0;
        for (; count < Math.Min(entries.Count, Entries); count++)
        {
            long length = entries[count].Length ?? 0;
            if (count > 0 && bytes + length > Bytes)
            {
                break;
            }

            bytes += length;
        }

        return (count, bytes);
    }
}
