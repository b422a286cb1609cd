namespace RaftSim.Server;

/// <summary>
/// Defines an available server: it responds, is not stopping, hears from the leader, has made the committed entries durable and
/// applied them, and its disk completes a sync. Only evidence from after the start of a check counts.
/// <see cref="StopRule"/> decides whether such servers can form a quorum.
/// </summary>
/// <param name="response">The server's latest response; <see langword="null"/> if it has none that is recent.</param>
/// <param name="startedAt">When the check began.</param>
/// <param name="commit">The leader's commit index at that time.</param>
/// <param name="electionTimeout">The election timeout.</param>
internal sealed class ServerAvailability(ProbeResponse? response, MonoTime startedAt, LogIndex commit, Duration electionTimeout)
{
    /// <summary>Whether any server reports this one as stopping.</summary>
    public required bool IsStopping { get; init; }

    /// <summary>Whether autopilot reports it as healthy.</summary>
    public required bool IsHealthy { get; init; }

    public bool IsAvailable => Problem is null;

    /// <summary>Why it is not available, as a predicate; <see langword="null"/> if it is.</summary>
    public string? Problem => CommitProblem ?? ApplyProblem;

    /// <summary>Whether it helps a leader to commit, whatever its state machine does.</summary>
    public bool CanCommit => CommitProblem is null;

    /// <summary>Whether nothing is known to be wrong with its state machine.</summary>
    public bool CanApply => ApplyProblem is null;

    /// <inheritdoc cref="AvailabilityReport.CertificateProblem"/>
    public string CertificateProblem => response?.Reply.Availability?.CertificateProblem ?? "";

    /// <inheritdoc cref="Autopilot.Divergence.IsInMinority"/>
    public bool HasDiverged => response is { Reply.Stats.Divergence.IsInMinority: true };

    public bool Responds => response is not null;

    /// <summary>Whether it responds, and its release and its transport make trial connections.</summary>
    public bool MakesTrials => response?.Reply.Availability?.Trials is not null;

    public bool HearsFromLeader =>
        response?.Reply.Stats.LastContact is { } contact && contact >= Duration.Zero && contact <= electionTimeout;

    /// <inheritdoc cref="Autopilot.ServerStats.IsDiskStalled"/>
    public bool IsDiskStalled => response is { Reply.Stats.IsDiskStalled: true };

    /// <summary>Whether its log could win an election, although it could not apply new commands as the leader.</summary>
    public bool MayLeadWithoutApplying =>
        response is not null && response.Reply.Stats.LastIndex >= commit && !HasApplied && !IsDiskStalled;

    /// <summary>The latency of its disk; <see langword="null"/> if no sync has completed.</summary>
    public Duration? SyncLatency => LatencyIfRecent(response?.Reply.Availability?.Sync);

    private bool HasApplied => response is null || response.Reply.Restore?.Applied >= commit;

    private string? CommitProblem => response?.Reply switch
    {
        null => "does not respond",
        _ when IsStopping => "is stopping",
        { IsDiskFull: true } or { FreeBytes: 0 } => "has a full disk",
        _ when SyncLatency is null => "has a disk that does not complete a sync",
        _ when !HearsFromLeader => "does not hear from the leader",
        { Availability: { } report } when report.Durable < commit => "has not caught up",
        _ => null,
    };

    // A diverged server counts: it commits and applies like any other, and waiting would not repair it.
    private string? ApplyProblem => HasApplied ? null : "has not applied the committed entries";

    /// <summary>Returns the latency of its round trip to a voter; <see langword="null"/> if none has completed.</summary>
    public Duration? RoundTripTo(ServerId peer) =>
        LatencyIfRecent(response?.Reply.Availability?.RoundTrips.FirstOrDefault(trip => trip.Peer == peer)?.Sample);

    /// <summary>Returns its trial connection to a server; <see langword="null"/> if none has completed.</summary>
    public TrialResult? TrialTo(ServerId peer) =>
        response?.Reply.Availability?.Trials?.FirstOrDefault(trial => trial.Peer == peer && IsRecent(trial.Age));

    private Duration? LatencyIfRecent(LatencySample? sample) =>
        sample is not null && IsRecent(sample.Age) ? sample.Latency : null;

    // The report was made after its query was sent, so this never accepts an operation that began before the check.
    private bool IsRecent(Duration age) => response is not null && age <= response.SentAt - startedAt;
}
