using DotNext.Diagnostics;

namespace RaftSim.DotNext;

/// <summary>
/// One member's match index and last contact since the leader's election. DotNext calls its failure detector after each
/// response. This one only records responses, because autopilot decides which servers are removed.
/// </summary>
internal sealed class MemberProgress(long term, Func<long> ackedIndex, Func<MonoTime> clock) : IFailureDetector
{
    private long _match;
    private long _respondedAt = -1;

    /// <summary>The term of the leader.</summary>
    public long Term { get; } = term;

    /// <summary>The last index that the member has on disk.</summary>
    public long Match => Volatile.Read(ref _match);

    /// <summary>The time of the member's last response; <see langword="null"/> if it never responded.</summary>
    public MonoTime? RespondedAt => Volatile.Read(ref _respondedAt) is >= 0 and var nanos ? new MonoTime(nanos) : null;

    /// <inheritdoc/>
    public bool IsHealthy => true;

    /// <inheritdoc/>
    public bool IsMonitoring => true;

    /// <inheritdoc/>
    public void ReportHeartbeat()
    {
        Volatile.Write(ref _respondedAt, clock().Nanos);
        if (ackedIndex() is > 0 and var index)
        {
            Volatile.Write(ref _match, index);
        }
    }

    /// <inheritdoc/>
    public void Reset()
    {
    }
}
