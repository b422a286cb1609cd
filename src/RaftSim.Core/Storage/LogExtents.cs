namespace RaftSim.Storage;

/// <summary>Consecutive frames of one segment.</summary>
/// <param name="Segment">The number of the segment.</param>
/// <param name="Offset">Where the first frame begins.</param>
/// <param name="End">Where the last frame ends.</param>
/// <param name="First">The first entry in these frames.</param>
/// <param name="Last">The last one that is still in the log.</param>
internal readonly record struct LogExtent(ulong Segment, long Offset, long End, LogIndex First, LogIndex Last);

/// <summary>Finds the frames that hold an entry. It needs one record for each extent, not for each entry or frame.</summary>
/// <param name="extentBytesMax">The maximum size of an extent, unless it is a single frame.</param>
internal sealed class LogExtents(long extentBytesMax)
{
    private readonly List<LogExtent> _extents = [];

    // Whether the last extent ends with replaced entries, so that no frame may be added to it.
    private bool _isTruncated;

    /// <summary>
    /// Records the next frame. It replaces everything from its first index on; if it has no entries, its last index is lower.
    /// </summary>
    public void Add(in LogExtent frame)
    {
        while (_extents is [.., var replaced] && replaced.Last >= frame.First)
        {
            _isTruncated = true;
            _extents.RemoveAt(_extents.Count - 1);
            if (replaced.First < frame.First)
            {
                _extents.Add(replaced with { Last = frame.First.Previous });
            }
        }

        if (frame.Last < frame.First)
        {
            return;
        }

        if (!_isTruncated && _extents is [.., var last] && CanExtend(last, frame))
        {
            _extents[^1] = last with { End = frame.End, Last = frame.Last };
        }
        else
        {
            _extents.Add(frame);
            _isTruncated = false;
        }
    }

    /// <summary>Removes the extents that end at or before an index.</summary>
    public void Release(LogIndex through) => _extents.RemoveAll(extent => extent.Last <= through);

    /// <summary>Returns the extent that holds an entry.</summary>
    public LogExtent Find(LogIndex index)
    {
        int low = 0;
        int high = _extents.Count - 1;
        while (low < high)
        {
            int middle = high - ((high - low) / 2);
            if (_extents[middle].First <= index)
            {
                low = middle;
            }
            else
            {
                high = middle - 1;
            }
        }

        Invariant.Require(
            high >= 0 && _extents[low].First <= index && index <= _extents[low].Last, "only a written entry can be read");
        return _extents[low];
    }

    private bool CanExtend(in LogExtent extent, in LogExtent frame) =>
        extent.Segment == frame.Segment && extent.Last.Next == frame.First && frame.End - extent.Offset <= extentBytesMax;
}
