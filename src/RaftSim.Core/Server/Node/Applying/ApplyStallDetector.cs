using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>Detects and logs that this server has committed entries waiting, and applies none of them.</summary>
/// <remarks>
/// The invariant at risk: a server that makes progress is healthy. Results arrive only per batch, so the entry that the apply
/// stage works on counts, too. So does all the time in which it replaces its state, because no limit fits every state's size.
/// </remarks>
internal sealed class ApplyStallDetector(
    ServerOptions options, ListeningClock listening, SkipState skips, Reporter events, ApplyQueue queue)
{
    private (LogIndex Applied, LogIndex Entry) _position;

    // Since when the position has stayed the same while entries were waiting.
    private MonoTime? _since;

    /// <summary>The result of the latest <see cref="Poll"/>.</summary>
    public ApplyStall Current { get; private set; }

    /// <summary>Looks for progress, given the last entries that were applied and submitted.</summary>
    public void Poll(LogIndex applied, LogIndex submitted, MonoTime now)
    {
        bool isWaiting = applied < submitted;
        ApplyActivity activity = isWaiting ? queue.Activity : default;
        if (!isWaiting || activity.IsLoading)
        {
            _since = null;
        }
        else if (_since is null || _position != (applied, activity.Entry))
        {
            _since = now;
            _position = (applied, activity.Entry);
        }

        Duration length = _since is { } since ? listening.Elapsed(since, now) : Duration.Zero;
        ApplyStall stall = length >= options.StallTimeout ? Describe(activity, applied, length) : default;
        if (stall.Index != Current.Index)
        {
            Report(stall);
        }

        Current = stall;
    }

    private ApplyStall Describe(ApplyActivity activity, LogIndex applied, Duration length)
    {
        if (activity.Entry > LogIndex.Zero)
        {
            return new(activity.Entry, length, activity.IsWaking ? ApplyStallCause.Wake : ApplyStallCause.Apply);
        }

        return skips.Awaited is { } skip
            ? new(skip.Index, length, ApplyStallCause.Skip)
            : new(applied.Next, length, ApplyStallCause.Other);
    }

    private void Report(ApplyStall stall) => events.Raise(
        ServerEventKind.HealthChanged,
        new(EventAction.None, stall.IsDetected ? EventPhase.Failed : EventPhase.Done, ReasonCode.ApplyStalled),
        stall.IsDetected
            ? $"{options.Name} cannot apply: {stall.Text}. {DataRemedies.ForApplyStall}"
            : $"{options.Name} applies entries again");
}
