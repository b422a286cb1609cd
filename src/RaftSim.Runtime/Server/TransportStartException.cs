namespace RaftSim.Runtime;

/// <summary>A transport cannot listen at its address. The message is one line that names the address.</summary>
#pragma warning disable RCS1194 // It always has an address.
internal sealed class TransportStartException(ServerAddress address, string reason, Exception? inner = null)
    : Exception($"cannot listen at {address}: {reason}", inner)
{
    /// <summary>The address at which the transport cannot listen.</summary>
    public ServerAddress Address { get; } = address;
}
