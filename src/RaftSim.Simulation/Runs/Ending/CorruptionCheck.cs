using RaftSim.Simulation.Checkers;
using RaftSim.Storage;

namespace RaftSim.Simulation.Ending;

/// <summary>
/// Checks that corruption of a stopped server's data directory is always detected: the server rejects the directory, or it starts
/// with all its data. The inspection tool must agree. Only copies are corrupted, so this needs no fault budget.
/// </summary>
internal sealed class CorruptionCheck(World world) : IChecker
{
    private const int Tries = 4;

    // File headers matter most, so half of the flipped bits are among the first bytes.
    private const int HeaderBytes = 128;

    /// <inheritdoc/>
    public string Name => "damage-noticed";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>Corrupts copies of one data directory of a quiescent world.</summary>
    public void Run()
    {
        Prng random = Draw.Of(world.Seed, RandomStream.Corruption).Stream();
        SimServer[] servers = [.. world.Servers.Where(static server => server is { IsUp: true, IsObserved: true })];
        SimServer server = Pick(servers, random), other = Pick(servers, random);
        if (server.PendingLoss != PendingDiskLoss.None || !world.RunUntil(() => server.Disk.InFlight == 0, Duration.Seconds(1)))
        {
            return;
        }

        DataDirectoryCopy intact = DataDirectoryCopy.Of(server), foreign = DataDirectoryCopy.Of(other);
        for (int tries = 0; tries < Tries; tries++)
        {
            DataDirectoryCopy corrupt = intact.Copy();
            if (Corrupt(corrupt.Files, foreign.Files, random) is { } corruption && Evaluate(intact, corrupt) is { } problem)
            {
                world.Fail(Name, $"in a copy of the data directory of server {server.Number}, {corruption}: {problem}");
            }
        }
    }

    /// <summary>Returns what is wrong with the handling of a corrupt directory; <see langword="null"/> if nothing is.</summary>
    internal string? Evaluate(DataDirectoryCopy intact, DataDirectoryCopy corrupt)
    {
        HasJudged = true;
        try
        {
            if (intact.Open(out string error) is not var (before, snapshot))
            {
                return $"even the intact data directory is rejected: {error}";
            }

            LogReading inspection = corrupt.Inspect();
            if (corrupt.Open(out error) is not var (after, loaded))
            {
                if (error.Length == 0)
                {
                    return "the server neither starts nor reports a reason";
                }

                return inspection.Damage is null && inspection.Id == intact.Inspect().Id
                    ? $"the tool finds no corruption, but {error}"
                    : null;
            }

            if (inspection.Damage is { } found)
            {
                return $"the server starts, but the tool finds that {found}";
            }

            bool hasOtherSnapshot = loaded.Count > 0 && !loaded.SequenceEqual(snapshot);
            if (!Preserves(after, before) || (hasOtherSnapshot && !FallsBack(intact, corrupt, inspection)))
            {
                return "the server starts without all that it had";
            }

            return Preserves(inspection.State, before) ? null : "the tool shows another log than the server has";
        }
        catch (Exception exception) when (exception is not (OperationCanceledException or OutOfMemoryException))
        {
            return $"reading threw {exception}";
        }
    }

    // A log may lose its prefix, because the snapshot covers that.
    private static bool Preserves(RecoveredState after, RecoveredState before) =>
        (after.Cluster, after.HardState) == (before.Cluster, before.HardState)
        && after.LogStart.Index + (ulong)after.Entries.Count == before.LogStart.Index + (ulong)before.Entries.Count
        && after.Entries.Reverse().Zip(before.Entries.Reverse()).All(static pair =>
            (pair.First.Term, pair.First.Kind) == (pair.Second.Term, pair.Second.Kind)
            && pair.First.Payload.Span.SequenceEqual(pair.Second.Payload.Span));

    // A directory has two snapshots until the older one is deleted. A server can fall back to the older one if the log has all
    // entries between the two, or if it has not acknowledged the newer one yet.
    private static bool FallsBack(DataDirectoryCopy intact, DataDirectoryCopy corrupt, LogReading inspection)
    {
        if (inspection.Snapshot is not { } previous || intact.Inspect().Snapshot is not { } newer)
        {
            return false;
        }

        bool isUnchanged = intact.Files.TryGetValue(previous.File, out byte[]? bytes)
            && bytes.SequenceEqual(corrupt.Files[previous.File]);
        bool isUnacknowledged = intact.DurableCommit is { } commit && commit < newer.Snapshot.Last.Index;
        bool IsInLog(LogPosition last) => inspection.State.Entries.Any(entry => new LogPosition(entry.Index, entry.Term) == last);
        return isUnchanged && (isUnacknowledged || IsInLog(newer.Snapshot.Last));
    }

    // Returns the length of a segment up to the last frame, if that proves all batches to be synced.
    private static int SyncedLength(ReadOnlySpan<byte> segment)
    {
        _ = LogFormat.ReadSegmentHeader(segment, out SegmentHeader head);
        uint salt = LogFormat.SaltOf(head.Disk, head.Number);
        int at = LogFormat.SegmentHeaderBytes;
        int synced = LogFormat.SegmentHeaderBytes;
        ulong batch = 0;
        while (at + LogFormat.FrameHeaderBytes <= segment.Length
            && LogFormat.TryReadFrameHeader(segment[at..], salt, at, out FrameHeader frame) && frame.Kind != FrameKind.Continued)
        {
            if (frame.Kind == FrameKind.Batch)
            {
                batch = frame.Ordinal;
            }

            synced = frame.SyncedThrough >= batch ? at : LogFormat.SegmentHeaderBytes;
            at += LogFormat.FrameBytes(frame.BodyLength);
        }

        return synced;
    }

    // Returns a description of the corruption; null for none. The tail of the last segment is left intact, because corruption
    // there may look like a torn write. A directory that loses its only file looks like a new one.
    private static string? Corrupt(SortedDictionary<FileId, byte[]> files, SortedDictionary<FileId, byte[]> foreign, Prng random)
    {
        FileId[] names = [.. files.Keys.Where(IsFinished)];
        FileId name = Pick(names, random);
        byte[] bytes = files[name];
        bool isLast = name == names.Last(static file => file.Name.StartsWith("log", StringComparison.Ordinal));
        int corruptible = isLast ? SyncedLength(bytes) : bytes.Length;
        int span = Math.Min(random.Below(2) == 0 ? HeaderBytes : corruptible, bytes.Length);
        int at = (int)random.Below((ulong)span);
        switch (random.Below(5))
        {
            case 0 when names.Length > 1:
                files.Remove(name);
                return $"{name} is deleted";
            case 1:
                files[name] = bytes[..at];
                return $"{name} is truncated after {at} bytes";
            case 2:
                FileId source = Pick(names, random);
                if (source == name)
                {
                    break;
                }

                files[name] = files[source];
                return $"{name} is overwritten by {source}";
            case 3 when foreign.Keys.Where(IsFinished).ToArray() is [_, ..] others:
                FileId foreignFile = others.Contains(name) ? name : Pick(others, random);
                files[foreignFile] = foreign[foreignFile];
                return $"{foreignFile} comes from another data directory";
        }

        files[name] = [.. bytes];
        files[name][at] ^= (byte)(1 << (int)random.Below(8));
        return $"a bit of {name} is flipped at offset {at}";
    }

    private static bool IsFinished(FileId file) => !file.Name.EndsWith(".tmp", StringComparison.Ordinal);

    private static T Pick<T>(T[] items, Prng random) => items[(int)random.Below((ulong)items.Length)];
}
