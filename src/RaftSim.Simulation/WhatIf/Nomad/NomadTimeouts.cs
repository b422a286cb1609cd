namespace RaftSim.Simulation.Nomad;

/// <summary>The timeouts of Nomad's Raft.</summary>
/// <param name="Multiplier">Nomad's <c>raft_multiplier</c>.</param>
internal readonly record struct NomadTimeouts(int Multiplier)
{
    /// <summary>How long a follower bears the leader's silence, and how long a candidate waits for votes.</summary>
    public Duration Election => Duration.Seconds(Multiplier);

    /// <summary>The pause between two heartbeats.</summary>
    public Duration Heartbeat => Election / 10;

    /// <summary>How long a leader keeps leading without replies from a majority.</summary>
    public Duration Lease => Election / 2;

    /// <summary>How long a leader waits for new entries before it sends its commit index alone.</summary>
    public Duration Commit => Election / 20;
}
