namespace RaftSim.Storage;

/// <summary>The result of reading a segment.</summary>
/// <param name="Offset">The offset after the last batch or sync mark.</param>
/// <param name="Corruption">
/// The validation error at <paramref name="Offset"/>; null if only zeros follow, or if the file ends there.
/// </param>
/// <param name="Violation">The invariant that a frame with valid checksums violates. A crash cannot cause that.</param>
/// <param name="Continued">Whether the segment records that the log continues in the next one.</param>
/// <param name="UnprovenOffset">The offset of the first frame that the segment does not record as synced.</param>
/// <param name="SyncedThrough">The highest ordinal that the segment records as synced.</param>
/// <param name="EvidenceOffset">The offset at which this is recorded.</param>
/// <param name="AllocatedTo">The largest file length that the segment records.</param>
internal readonly record struct SegmentEnd(
    int Offset, string? Corruption, string? Violation, bool Continued, int UnprovenOffset, ulong SyncedThrough,
        int EvidenceOffset,
        long AllocatedTo);

/// <summary>Reads the frames of one segment and examines what follows the last valid one.</summary>
internal static class SegmentReader
{
    /// <summary>
    /// Applies every valid frame of a segment with a header that was already read. Calls <paramref name="onApplied"/> with the
    /// offset of each frame afterwards.
    /// </summary>
    internal static SegmentEnd Read(
        ReadOnlySpan<byte> bytes, in SegmentHeader segment, LogReplay replay, Action<int>? onApplied = null)
    {
        uint salt = LogFormat.SaltOf(segment.Disk, segment.Number);
        SyncEvidence evidence = new(segment);
        List<(ulong Ordinal, int Offset)> starts = [];
        int offset = LogFormat.SegmentHeaderBytes;
        string? corruption;
        string? violation = null;
        bool continued = false;
        while (true)
        {
            corruption = Check(bytes, offset, salt, replay.NextOrdinal, out FrameHeader header);
            if (corruption is not null || header.Kind == default)
            {
                break;
            }

            evidence.Observe(header, offset);
            continued = header.Kind == FrameKind.Continued;
            if (continued)
            {
                break;
            }

            violation = replay.Apply(header, bytes.Slice(offset + LogFormat.FrameHeaderBytes, header.BodyLength));
            if (violation is not null)
            {
                break;
            }

            onApplied?.Invoke(offset);
            starts.Add((header.Ordinal, offset));
            offset += LogFormat.FrameBytes(header.BodyLength);
        }

        ScanForEvidence(bytes, offset, salt, ref evidence);
        int unproven = offset;
        for (int i = starts.Count - 1; i >= 0 && starts[i].Ordinal > evidence.SyncedThrough; i--)
        {
            unproven = starts[i].Offset;
        }

        return new(
            offset, corruption, violation, continued, unproven, evidence.SyncedThrough, evidence.EvidenceOffset,
                evidence.AllocatedTo);
    }

    // Returns null and a kind for a valid frame, null without a kind if nothing was written here, and otherwise the error.
    private static string? Check(ReadOnlySpan<byte> bytes, int offset, uint salt, ulong ordinal, out FrameHeader header)
    {
        ReadOnlySpan<byte> rest = bytes[offset..];
        if (!LogFormat.TryReadFrameHeader(rest, salt, offset, out header))
        {
            ReadOnlySpan<byte> headerBytes = rest[..Math.Min(rest.Length, LogFormat.FrameHeaderBytes)];
            return headerBytes.ContainsAnyExcept((byte)0) ? "the checksum of the frame header does not match" : null;
        }

        if (header.Ordinal != ordinal || header.Kind is < FrameKind.Batch or > FrameKind.Continued)
        {
            return $"found frame {header.Ordinal} of kind {(byte)header.Kind}, expected frame {ordinal}";
        }

        return CheckBody(rest, header);
    }

    /// <summary>Returns the validation error for the body of the frame at the start of some bytes; null if it is valid.</summary>
    internal static string? CheckBody(ReadOnlySpan<byte> rest, in FrameHeader header)
    {
        if (header.BodyLength < 0
            || header.BodyLength > Limits.LogFrameBytesMax
            || LogFormat.FrameBytes(header.BodyLength) > rest.Length)
        {
            return $"the frame's {header.BodyLength} bytes do not fit into the file";
        }

        ReadOnlySpan<byte> body = rest[LogFormat.FrameHeaderBytes..LogFormat.FrameBytes(header.BodyLength)];
        return Crc32C.Compute(body) == header.BodyChecksum ? null : "the checksum of the frame body does not match";
    }

    // A frame header has its own checksum, which depends on its offset. So a valid header is reliable evidence of what was synced
    // when it was written, even if its body or earlier frames are corrupt.
    private static void ScanForEvidence(ReadOnlySpan<byte> bytes, int offset, uint salt, ref SyncEvidence evidence)
    {
        while (offset < bytes.Length)
        {
            int skip = bytes[offset..].IndexOfAnyExcept((byte)0);
            if (skip < 0)
            {
                return;
            }

            offset += skip / LogFormat.FrameAlignment * LogFormat.FrameAlignment;
            if (LogFormat.TryReadFrameHeader(bytes[offset..], salt, offset, out FrameHeader header))
            {
                evidence.Observe(header, offset);
            }

            offset += LogFormat.FrameAlignment;
        }
    }

    private struct SyncEvidence(in SegmentHeader segment)
    {
        internal ulong SyncedThrough { get; private set; } = segment.FirstOrdinal - 1;

        internal int EvidenceOffset { get; private set; }

        internal long AllocatedTo { get; private set; } = segment.AllocatedTo;

        internal void Observe(in FrameHeader header, int offset)
        {
            AllocatedTo = Math.Max(AllocatedTo, header.AllocatedTo);
            if (header.SyncedThrough > SyncedThrough)
            {
                SyncedThrough = header.SyncedThrough;
                EvidenceOffset = offset;
            }
        }
    }
}
