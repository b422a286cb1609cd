namespace RaftSim.Server;

/// <summary>A skip that some servers wait for. They apply nothing until all agree.</summary>
/// <param name="Waiting">The servers that wait.</param>
/// <param name="Message">What they wait for, and for whom.</param>
/// <param name="Remedy">The remedy, in whole sentences.</param>
internal sealed record PendingSkip(IReadOnlyList<ServerId> Waiting, string Message, string Remedy);
