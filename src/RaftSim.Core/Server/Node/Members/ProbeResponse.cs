namespace RaftSim.Server;

/// <summary>A server's response to an <see cref="AvailabilityQuery"/>.</summary>
/// <param name="Reply">The response.</param>
/// <param name="SentAt">When the query was sent.</param>
/// <param name="ReceivedAt">When the response arrived.</param>
internal sealed record ProbeResponse(StatsReply Reply, MonoTime SentAt, MonoTime ReceivedAt);
