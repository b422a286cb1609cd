namespace RaftSim.Server;

/// <summary>Requests an <see cref="AvailabilityReport"/>, and starts measurements that a later report will have.</summary>
/// <param name="SentAt">The sender's time, which the report echoes.</param>
internal sealed record AvailabilityQuery(MonoTime SentAt)
{
    /// <summary>Whether the receiver should write to its disk and sync.</summary>
    public bool ProbesDisk { get; init; }

    /// <summary>The servers to which the receiver should make a round trip.</summary>
    public IReadOnlyList<ServerId> Peers { get; init; } = [];

    /// <summary>The servers to which the receiver should make a trial connection.</summary>
    public IReadOnlyList<ServerId> TrialPeers { get; init; } = [];

    /// <summary>Those of them whose identity the trial should check. A custom transport does not tell it.</summary>
    public IReadOnlyList<ServerId> IdentityPeers { get; init; } = [];

    /// <summary>The sender's <see cref="StopReservations"/>.</summary>
    public IReadOnlyList<ServerId> Reserved { get; init; } = [];

    /// <summary>The term for which an operator has chosen the receiver as the leader; 0 for none.</summary>
    public Term ChosenForTerm { get; init; }
}

/// <summary>What a server reports for <see cref="ServerAvailability"/>, beyond its stats.</summary>
/// <param name="QuerySentAt">The <see cref="AvailabilityQuery.SentAt"/> of the request; 0 if it had no query.</param>
/// <param name="Durable">The last index that is durable on its disk.</param>
internal sealed record AvailabilityReport(MonoTime QuerySentAt, LogIndex Durable)
{
    /// <summary>Itself if it is stopping, and the servers whose stop is reserved.</summary>
    public IReadOnlyList<ServerId> Stopping { get; init; } = [];

    /// <summary>Its latest successful disk probe.</summary>
    public LatencySample? Sync { get; init; }

    /// <summary>Its latest round trip to each other voter.</summary>
    public IReadOnlyList<PeerRoundTrip> RoundTrips { get; init; } = [];

    /// <summary>Its latest trial to each server; <see langword="null"/> if its transport makes none.</summary>
    public IReadOnlyList<TrialResult>? Trials { get; init; }

    /// <summary>Why its certificate is not valid now; empty if it is, or is unknown. Open connections outlive it.</summary>
    public string CertificateProblem { get; init; } = "";
}

/// <summary>A completed operation.</summary>
/// <param name="Age">How long before the report it began. Servers share no clock.</param>
/// <param name="Latency">How long it took.</param>
internal sealed record LatencySample(Duration Age, Duration Latency);

/// <summary>A round trip to another server.</summary>
internal sealed record PeerRoundTrip(ServerId Peer, LatencySample Sample);
