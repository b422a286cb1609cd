namespace RaftSim.Client;

/// <summary>
/// Each request class has a dedicated connection quota per server, so that no class can starve another. The total stays below
/// Nomad's default limit of 100 connections per host.
/// </summary>
internal enum RequestClass
{
    /// <summary>Up to 32 concurrent requests.</summary>
    Ordinary = 0,

    /// <summary>Lock renewals and releases: up to 16 concurrent requests.</summary>
    Renewal = 1,

    /// <summary>Blocking queries: up to <see cref="BlockingQueries.ConcurrencyMax"/> concurrent requests.</summary>
    BlockingQuery = 2,
}
