using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// A transport that also provides reliable, ordered, bidirectional byte streams between servers. Engines with their own protocol
/// need it; the built-in one does not. Implemented by the TCP transport and <see cref="LoopbackTransport"/>.
/// </summary>
public interface IStreamTransport : ITransport
{
    /// <summary>
    /// Sets the callback that accepts incoming streams. It owns each stream and must not block. With <see langword="null"/>, the
    /// initial value, incoming streams are rejected.
    /// </summary>
    void TakeStreams(Action<Stream>? opened);

    /// <summary>
    /// Opens a stream to the server at an address. Throws <see cref="IOException"/> when that fails or is refused. When
    /// the other side disposes its end, reads here return 0 or throw.
    /// </summary>
    Task<Stream> OpenStreamAsync(ServerAddress address, CancellationToken cancellationToken = default);
}
