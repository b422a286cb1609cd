using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a data folder does not grow without end, and is not compacted more than its settings say. Snapshots are taken
/// when they are due and not before, the trailing entries are kept, and the files that nothing needs are deleted.
/// </summary>
internal sealed class Compaction(SimWorld world) : IFinalCheck
{
    // More than any entry costs besides its payload.
    private const int EntryOverheadBytes = 64;

    // A server only estimates the size of entries that it no longer has in memory.
    private const int EstimateErrorBytes = 1 << 20;

    // A snapshot may wait for a server that catches up, for a restore that was abandoned, or for the retry after a full disk.
    private static readonly Duration _patience = Duration.Seconds(90);
    private static readonly Duration _lookEvery = Duration.Milliseconds(250);

    private readonly PerServer<Folder> _folders = new(_ => new Folder());

    // Whether something other than the length of the log may call for a snapshot or prevent one.
    private bool _hasOtherCause;
    private bool _takesNone;

    /// <inheritdoc/>
    public string Name => "compaction";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request) => _hasOtherCause |= request is RestoreSnapshotRequest;

    /// <inheritdoc/>
    public void Stopped(int server) => _folders[server] = new Folder();

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        _hasOtherCause |= raised.Code is { Action: EventAction.ReadSnapshot, Phase: EventPhase.Failed };
        _takesNone |= raised.Code is { Action: EventAction.TakeSnapshot, Phase: EventPhase.Failed }
            && raised.Code.Reason != ReasonCode.DiskFull;
        if (raised.Code.Phase == EventPhase.Done && raised.Kind == ServerEventKind.Snapshot)
        {
            _folders[server].HasTaken = raised.Code.Action == EventAction.TakeSnapshot;
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        ref readonly RaftStatus before = ref observation.Before;
        ref readonly RaftStatus now = ref observation.Now;
        Folder folder = _folders[observation.Server];
        folder.StartBefore = now.LogStart == before.LogStart ? folder.StartBefore : before.LogStart.Index;
        if (now.Snapshot == before.Snapshot || !folder.HasTaken)
        {
            return;
        }

        SimServer server = world.At(observation.Server);
        ServerOptions options = server.Options;
        (LogIndex last, folder.TakenAt, folder.HasTaken, HasJudged) = (folder.TakenAt, now.Snapshot.Index, false, true);
        ulong entries = now.Snapshot.Index - last;
        if (!_hasOtherCause && server.StateFolder is null && entries < options.SnapshotEntries
            && PayloadOf(server, last, now.Snapshot.Index) + ((long)entries * EntryOverheadBytes) < options.SnapshotBytes)
        {
            Fail(server, $"took a snapshot after only {entries} entries");
        }

        ulong kept = now.Snapshot.Index - now.LogStart.Index;
        if (now.LogStart != before.LogStart && kept < options.TrailingEntries
            && PayloadOf(server, before.LogStart.Index, now.Snapshot.Index) + EstimateErrorBytes <= options.TrailingBytes)
        {
            Fail(server, $"keeps only {kept} entries before its snapshot");
        }

        if (kept > options.TrailingEntries && before.DurableIndex >= now.Snapshot.Index)
        {
            Fail(server, $"keeps {kept} entries before its snapshot");
        }
    }

    /// <summary>
    /// Called after an operation of a server's disk. A segment that goes too early does harm only if the server restarts before
    /// its next snapshot, so the deletion itself is checked.
    /// </summary>
    public void Operated(SimServer server, in DiskOp op)
    {
        if (op.Kind != DiskOpKind.Delete || !IsSegment(op.File) || server.Doom != PendingDiskLoss.None
            || server.Node?.Raft is not { } raft)
        {
            return;
        }

        LogIndex start = raft.Status.LogStart.Index;
        if (!HasLogAfter(server.Disk, start))
        {
            Fail(server, $"deleted {op.File}, although its log starts after {start} and no other segment does");
        }
    }

    /// <summary>Runs a calm world until no server has more than it needs. Fails the world if that takes too long.</summary>
    public void Finish()
    {
        Duration end = world.Now + _patience;
        while (world.Servers.ToArray().Where(static server => server is { IsUp: true, IsObserved: true })
            .Select(server => ExcessOf(server) is { } excess ? $"server {server.Number} {excess}" : null)
            .FirstOrDefault(static excess => excess is not null) is { } excess)
        {
            if (world.Now >= end)
            {
                world.Fail(Name, $"after {_patience} without faults, {excess}");
            }

            world.RunFor(_lookEvery);
        }
    }

    private static bool IsSegment(FileId file) => file.Name.EndsWith(".seg", StringComparison.Ordinal);

    private static bool HasLogAfter(SimDisk disk, LogIndex start) =>
        disk.Files.Any(file => IsSegment(file) && StoredFormat.IndexBefore(disk.ReadAll(file)) <= start);

    private static long PayloadOf(SimServer server, LogIndex after, LogIndex through)
    {
        long bytes = 0;
        for (LogIndex index = after.Next; index <= through; index = index.Next)
        {
            bytes += server.Log.EntryAt(index).Payload.Length;
        }

        return bytes;
    }

    private void Fail(SimServer server, string what) => throw new ViolationException(Name, $"server {server.Number} {what}");

    private string? ExcessOf(SimServer server)
    {
        (RaftStatus status, ServerOptions options) = (server.Status, server.Options);
        ulong entries = status.Commit - status.Snapshot.Index;

        if (!_takesNone && options.HasSnapshotEntries && entries >= options.SnapshotEntries)
        {
            return $"has taken no snapshot for {entries} entries";
        }

        FileId[] snapshots =
            [.. server.Disk.Files.Where(static file => file.Name.StartsWith("snapshot", StringComparison.Ordinal))];
        FileId[] segments = [.. server.Disk.Files.Where(IsSegment)];
        bool isCovered = segments.Length > 1
            && LogFormat.ReadSegmentHeader(server.Disk.ReadAll(segments[1]), out SegmentHeader second) is null
            && second.Before.Last.Index < _folders[server.Number].StartBefore;
        if (snapshots.Length > 1)
        {
            return $"keeps {snapshots[0]} beside {snapshots[1]}";
        }

        return isCovered ? $"keeps {segments[0]}, although its log starts after {status.LogStart.Index}" : null;
    }

    private sealed class Folder
    {
        /// <summary>Whether the server has just taken a snapshot of its own.</summary>
        public bool HasTaken { get; set; }

        /// <summary>The end of the last one that it has taken since its start.</summary>
        public LogIndex TakenAt { get; set; }

        /// <summary>
        /// Where the log started before it last moved. A segment that was still in use then goes at the next move.
        /// </summary>
        public LogIndex StartBefore { get; set; }
    }
}
