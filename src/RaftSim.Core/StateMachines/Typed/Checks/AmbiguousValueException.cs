namespace RaftSim.Server;

/// <summary>
/// Refuses a new request with a value that servers would read differently, such as a local time. A logged command with such a
/// value is valid, because earlier releases accepted it.
/// </summary>
internal sealed class AmbiguousValueException(string message) : FormatException(message);
