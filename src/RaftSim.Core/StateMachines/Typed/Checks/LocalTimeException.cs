namespace RaftSim.Server;

/// <summary>Refuses a new request. A logged command with a local time is valid, because earlier releases accepted it.</summary>
internal sealed class LocalTimeException(string message) : FormatException(message);
