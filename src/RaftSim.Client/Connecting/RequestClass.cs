namespace RaftSim.Client;

/// <summary>
/// Each class of requests has its own share of the connections to a server, so that none can starve another. Together they stay
/// below the 100 that Nomad allows one host by default.
/// </summary>
internal enum RequestClass
{
    /// <summary>Up to 32 at once.</summary>
    Ordinary = 0,

    /// <summary>Renewals and releases of locks: up to 16 at once.</summary>
    Renewal = 1,

    /// <summary>Blocking queries: up to <see cref="BlockingQueries.ConcurrencyMax"/> at once.</summary>
    BlockingQuery = 2,
}
