namespace RaftSim.Server;

/// <summary>
/// A message with its sender and receiver. The cluster and disk ids let the receiver reject messages that are not for it: those
/// from another cluster, and those addressed to its identity from before its disk was wiped.
/// </summary>
public readonly record struct Envelope
{
    /// <summary>The sender's cluster; none before it has joined one.</summary>
    public ClusterId Cluster { get; init; }

    /// <summary>The sender.</summary>
    public required ServerId From { get; init; }

    /// <summary>The identity of the sender's data directory.</summary>
    public required DiskId FromDisk { get; init; }

    /// <summary>The sender's address, for responses.</summary>
    public required ServerAddress FromAddress { get; init; }

    /// <summary>The receiver; none if only its address is known.</summary>
    public ServerId To { get; init; }

    /// <summary>The identity of the receiver's data directory; none if not known.</summary>
    public DiskId ToDisk { get; init; }

    /// <summary>The address of the receiver, which transports route by.</summary>
    public required ServerAddress ToAddress { get; init; }

    /// <summary>The lane that the message travels in.</summary>
    public required Lane Lane { get; init; }

    /// <summary>The message.</summary>
    public required ServerMessage Message { get; init; }
}
