namespace RaftSim.Server;

/// <summary>What a server announces about skips.</summary>
internal sealed class SkipState
{
    /// <summary>
    /// The skips that the cluster has committed, as far as this server knows. Its state machine has honored each one that it has
    /// reached. The array is replaced, never mutated.
    /// </summary>
    public Skip[] Agreed { get; set; } = [];

    /// <summary>The configured skip on which this server's state machine is blocked, if any.</summary>
    public Skip? Awaited { get; set; }

    /// <summary>The skips in the log that this server has not reached.</summary>
    public SkipLookahead Lookahead { get; } = new();
}
