namespace RaftSim.Server;

/// <summary>The result of a query to the user's state machine.</summary>
/// <param name="Result">The result; <see langword="null"/> after a failure.</param>
/// <param name="Error">The human-readable reason for the failure; empty on success.</param>
internal sealed record QueryResult(ReadOnlyMemory<byte>? Result, string Error);
