namespace RaftSim.Runtime;

/// <summary>
/// A transport cannot listen at its address. The message is one human-readable line that names the address.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TransportStartException : Exception
{
    /// <summary>Creates an exception with the address and the reason.</summary>
    public TransportStartException(ServerAddress address, string reason, Exception? inner = null)
        : base($"cannot listen at {address}: {reason}", inner) => Address = address;

    /// <summary>Creates an exception without an address.</summary>
    public TransportStartException() { }

    /// <summary>Creates an exception with a message.</summary>
    public TransportStartException(string message) : base(message) { }

    /// <summary>Creates an exception with a message and its cause.</summary>
    public TransportStartException(string message, Exception inner) : base(message, inner) { }

    /// <summary>The address at which the transport cannot listen.</summary>
    public ServerAddress Address { get; }
}
