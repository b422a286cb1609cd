namespace RaftSim.Runtime;

/// <summary>
/// Asks the dialer to retry at the address that the handshake has learned. If the retry throws this, too, the dial fails.
/// </summary>
internal sealed class RedialException : IOException
{
    public RedialException(string message) : base(message) { }

    public RedialException(string message, Exception inner) : base(message, inner) { }

    public RedialException(string message, int hresult) : base(message, hresult) { }

    public RedialException() { }

    /// <summary>The address to connect to.</summary>
    public ServerAddress Address { get; init; }
}
