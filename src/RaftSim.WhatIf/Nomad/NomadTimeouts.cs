namespace RaftSim.WhatIf.Nomad;

/// <summary>The timeouts of Nomad's Raft.</summary>
/// <param name="Multiplier">Nomad's <c>raft_multiplier</c>.</param>
internal readonly record struct NomadTimeouts(int Multiplier)
{
    /// <summary>The election timeout: how long a follower waits for leader contact, and a candidate for votes.</summary>
    public Duration Election => Duration.Seconds(Multiplier);

    /// <summary>The heartbeat interval.</summary>
    public Duration Heartbeat => Election / 10;

    /// <summary>The leader lease timeout: how long a leader keeps leadership without responses from a majority.</summary>
    public Duration Lease => Election / 2;

    /// <summary>The commit timeout: how long a leader waits for new entries before it sends only its commit index.</summary>
    public Duration Commit => Election / 20;
}
