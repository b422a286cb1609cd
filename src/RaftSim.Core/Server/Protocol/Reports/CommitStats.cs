namespace RaftSim.Server;

/// <summary>Count and latency of a leader's recent commits.</summary>
/// <param name="Window">The length of the window, which ends now.</param>
/// <param name="Count">The number of entries committed in the window.</param>
/// <param name="TotalLatency">The sum of their latencies.</param>
/// <param name="MaxLatency">Their maximum latency.</param>
internal sealed record CommitStats(Duration Window, long Count, Duration TotalLatency, Duration MaxLatency);
