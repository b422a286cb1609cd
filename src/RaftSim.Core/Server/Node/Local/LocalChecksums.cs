using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>Polls this server's checksums from the apply stage, and raises events for divergence found by the leader.</summary>
internal sealed class LocalChecksums(ThisServer self, Reporter events, IApplyStage apply)
{
    private const int IdleRounds = 5;

    public ChecksumReport Latest { get; private set; } =
        ChecksumReport.Empty with { Divergence = self.Options.DivergenceBeforeStart };

    /// <summary>The latest verdict on this server's state, perhaps from before it restarted.</summary>
    public Divergence Divergence => Latest.Divergence;

    /// <summary>Whether this server's state was found to diverge from the majority's.</summary>
    public bool HasDiverged => Divergence.IsInMinority;

    /// <summary>
    /// Whether that was found since it started. Its state must then not be sent to any other server. An earlier verdict must not
    /// prevent that, because the comparison that clears it may need the follower that waits for the snapshot.
    /// </summary>
    public bool HasDivergedSinceStart { get; private set; }

    /// <summary>Forwards the leader's verdict, if any, and refreshes <see cref="Latest"/>.</summary>
    public void Poll(ChecksumVerdict? verdict, MonoTime now)
    {
        ChecksumReport before = Latest;

        // The apply stage does not know the stored verdict.
        ChecksumPoll poll = new(verdict?.After(before.Divergence), now, self.Options.AutopilotStateInterval * IdleRounds);
        Latest = apply.LatestChecksums;
        apply.Submit(new ChecksumJob(
            poll with { Applied = self.Raft.Status.Applied, CancelsReplayCheck = self.ReplayCheckIndex == LogIndex.Zero }));
        HasDivergedSinceStart = Latest.Divergence.IsInMinority;

        // The log may have lost its end. A restore must still outdate the stored verdict.
        LogIndex storedAt = LogIndex.Min(self.Options.DivergenceBeforeStart.Index, self.RecoveredThrough);
        if (!Latest.Divergence.IsDetected && Latest.SettledThrough < storedAt)
        {
            Latest = Latest with { Divergence = self.Options.DivergenceBeforeStart };
        }

        Divergence divergence = Latest.Divergence;
        bool isSameExceptForIndex = before.Divergence with { Index = divergence.Index } == divergence;
        bool wasReported = before.Divergence.IsDetected && isSameExceptForIndex;
        if (divergence.IsDetected && !wasReported)
        {
            events.Raise(ServerEventKind.HealthChanged, new(EventAction.CompareState, EventPhase.Done, ReasonCode.StateDiffers),
                divergence.DescribeFor(self.Options.Name));
        }
        else if (!divergence.IsDetected && before.Divergence.IsDetected)
        {
            events.Raise(ServerEventKind.HealthChanged, new(EventAction.CompareState, EventPhase.Done),
                $"the state of {self.Options.Name} no longer shows divergence");
        }

        if (Latest.Error.Length > 0 && before.Error.Length == 0)
        {
            events.Raise(ServerEventKind.Refused, new(EventAction.CompareState, EventPhase.Failed),
                $"the state machine returned no checksum, so only its results are compared: {Latest.Error}");
        }
    }
}
