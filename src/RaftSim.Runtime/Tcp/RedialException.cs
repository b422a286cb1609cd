namespace RaftSim.Runtime;

/// <summary>A handshake has shown that a second attempt will succeed. If that throws this, too, it is a failure.</summary>
internal sealed class RedialException : IOException
{
    public RedialException(string message) : base(message) { }

    public RedialException(string message, Exception inner) : base(message, inner) { }

    public RedialException(string message, int hresult) : base(message, hresult) { }

    public RedialException() { }

    /// <summary>The address to connect to; none for the same one.</summary>
    public ServerAddress Address { get; init; }

    /// <summary>Whether the peer does not support keepalives.</summary>
    public bool IsVersion1 { get; init; }
}
