namespace RaftSim.Client;

/// <summary>The result of the leader's latest health check.</summary>
/// <param name="IsHealthy">Whether all servers are healthy.</param>
/// <param name="FailureTolerance">How many more voters can fail.</param>
/// <param name="Servers">The servers. A new leader lists none for a moment.</param>
public sealed record ClusterHealth(bool IsHealthy, int FailureTolerance, IReadOnlyList<PeerHealth> Servers)
{
    internal const string Path = "/v1/operator/autopilot/health";

    /// <summary>The raw response, which may also describe zones, read replicas and an upgrade.</summary>
    internal JsonFields Json { get; init; } = JsonFields.None;

    internal static ClusterHealth Read(JsonFields json) => new(
        json["Healthy"].Bool, int.CreateSaturating(json[nameof(FailureTolerance)].Number),
        json[nameof(Servers)].List(PeerHealth.Read)) { Json = json };

    internal PeerHealth? Of(string id) => Servers.FirstOrDefault(server => server.Peer.Id.Equals(id, StringComparison.Ordinal));
}

/// <summary>The health of one server.</summary>
/// <param name="Peer">The server.</param>
public sealed record PeerHealth(RaftPeer Peer)
{
    /// <summary>Whether it is alive and has kept up with the leader.</summary>
    public bool IsHealthy { get; init; }

    /// <summary>Its membership status: <c>alive</c>, <c>failed</c>, <c>left</c> or another Nomad status.</summary>
    public string Status { get; init; } = "";

    /// <summary>Its build version.</summary>
    public string Version { get; init; } = "";

    /// <summary>The time since it has heard from the leader; <see langword="null"/> if it never has.</summary>
    public TimeSpan? LastContact { get; init; }

    /// <summary>The term of its last entry; 0 if it has not reported yet.</summary>
    public ulong LastTerm { get; init; }

    /// <summary>The index of its last entry.</summary>
    public ulong LastIndex { get; init; }

    /// <summary>When its health last changed.</summary>
    public DateTimeOffset StableSince { get; init; }

    /// <summary>How its state differs from that of other voters; empty if it does not.</summary>
    internal string Divergence { get; init; } = "";

    /// <summary>Why it applies no entries; empty if it does.</summary>
    internal string ApplyStall { get; init; } = "";

    internal static PeerHealth Read(JsonFields json) => new(RaftPeer.Read(json))
    {
        IsHealthy = json["Healthy"].Bool,
        Status = json["SerfStatus"].Text,
        Version = json[nameof(Version)].Text,
        LastContact = json[nameof(LastContact)].Duration is { Ticks: >= 0 } contact ? contact : null,
        LastTerm = json[nameof(LastTerm)].Number,
        LastIndex = json[nameof(LastIndex)].Number,
        StableSince = json[nameof(StableSince)].Time,
        Divergence = json[nameof(Divergence)]["Message"].Text,
        ApplyStall = json[nameof(ApplyStall)]["Message"].Text,
    };
}
