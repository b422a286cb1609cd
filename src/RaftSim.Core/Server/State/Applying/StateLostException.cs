namespace RaftSim.Server;

/// <summary>
/// The state of a state machine is lost, so its server must stop. Every other exception while verifying a saved state only
/// rejects that state.
/// </summary>
internal sealed class StateLostException(string message, Exception inner) : Exception(message, inner);
