namespace RaftSim.Server;

/// <summary>
/// The state of a state machine is lost, so its server must stop. Every other exception in a check of a saved state only
/// rejects that state.
/// </summary>
internal sealed class StateLostException(string message, Exception inner) : Exception(message, inner);
