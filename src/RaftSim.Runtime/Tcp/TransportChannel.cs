using System.Net;
using System.Net.Sockets;

namespace RaftSim.Runtime;

/// <summary>
/// A connection between two servers. One thread may read while another one writes. A broken connection throws
/// <see cref="SocketException"/> or <see cref="ObjectDisposedException"/>.
/// </summary>
internal abstract class TransportChannel
{
    /// <summary>The address to which this side has connected; <see langword="null"/> for an incoming connection.</summary>
    public IPAddress? DialedAddress { get; init; }

    /// <summary>Whether the transport's own TLS protects the connection.</summary>
    public virtual bool IsSecure => false;

    /// <summary>Receives data; 0 at the end of the connection.</summary>
    public abstract ValueTask<int> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellation = default);

    /// <summary>Sends a short message of the handshake.</summary>
    public abstract ValueTask SendAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation);

    /// <summary>
    /// Sends frames without blocking, and completes synchronously if the OS accepts them immediately. It has no timeout, because
    /// a slow link behind a proxy can block a write for long. The keepalives close a dead connection.
    /// </summary>
    public abstract ValueTask WriteFramesAsync(ReadOnlyMemory<byte> frames);

    /// <summary>Returns the connection as a stream.</summary>
    /// <param name="disposed">
    /// Called when the stream is disposed; <see langword="null"/> if that closes the connection.
    /// </param>
    public abstract Stream ToStream(Action? disposed = null);

    /// <summary>Closes the connection immediately, and wakes a thread that reads from it.</summary>
    public abstract void Close();

    /// <summary>Converts a stream exception to a socket exception.</summary>
    protected static SocketException ToSocketException(IOException fault) => fault.InnerException as SocketException
        ?? new SocketException((int)SocketError.ConnectionReset, fault.GetBaseException().Message);
}
