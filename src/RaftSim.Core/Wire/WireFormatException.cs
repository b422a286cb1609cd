namespace RaftSim.Wire;

/// <summary>Thrown for bytes that are not in the expected format. Never escapes this namespace.</summary>
internal sealed class WireFormatException : Exception
{
    public WireFormatException(string message) : base(message) { }

    public WireFormatException(string message, Exception inner) : base(message, inner) { }

    public WireFormatException() { }
}
