using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>Polls this server's checksums from the apply stage, and raises events for divergence found by the leader.</summary>
internal sealed class LocalChecksums(ThisServer self, Reporter events, IApplyStage apply)
{
    private const int IdleRounds = 5;

    public ChecksumReport Latest { get; private set; } =
        ChecksumReport.Empty with { Divergence = self.Options.DivergenceBeforeStart };

    /// <summary>Forwards the leader's verdict, if any, and refreshes <see cref="Latest"/>.</summary>
    public void Poll(ChecksumVerdict? verdict, MonoTime now)
    {
        ChecksumReport before = Latest;

        // The apply stage does not know the stored verdict.
        ChecksumPoll poll = new(verdict?.After(before.Divergence), now, self.Options.AutopilotStateInterval * IdleRounds);
        Latest = apply.Checksums;
        apply.Submit(new ChecksumJob(
            poll with { Applied = self.Raft.Status.Applied, CancelsReplayCheck = self.ReplayCheckIndex == LogIndex.Zero }));
        self.HasDivergedSinceStart = Latest.Divergence.IsInMinority;

        // The log may have lost its end. A restore must still outdate the stored verdict.
        LogIndex storedAt = LogIndex.Min(self.Options.DivergenceBeforeStart.Index, self.RecoveredThrough);
        if (!Latest.Divergence.IsDetected && Latest.SettledThrough < storedAt)
        {
            Latest = Latest with { Divergence = self.Options.DivergenceBeforeStart };
        }

        Divergence divergence = Latest.Divergence;
        self.Divergence = divergence;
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
