using System.Net.Sockets;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// The one-line handshake that each side of a new connection sends, so that neither mistakes an unrelated program for a server:
/// request <c>RaftSim 2 control</c>, response <c>RaftSim 2 ok</c>. The number is the framing version. A server that does not
/// support it responds with its latest version and closes the connection.
/// </summary>
internal static class TcpHandshake
{
    private const string Magic = "RaftSim";
    private const string Version1 = "1";

    // Adds keepalives.
    private const string Version2 = "2";

    // Sent instead of a version to a peer that connects without TLS.
    private const string NeedsTls = "TLS";
    private const int LineBytesMax = 64;

    private static readonly string[] LaneNames = ["control", "bulk", "datagram"];

    /// <summary>The purpose of a connection that carries a stream instead of a lane.</summary>
    public const string Stream = "stream";

    /// <summary>The purpose of a connection that carries a lane.</summary>
    public static string NameOf(Lane lane) => LaneNames[(int)lane];

    /// <summary>
    /// Performs the handshake on an outbound connection. Throws <see cref="TcpHandshakeException"/> if the peer rejects it, and
    /// <see cref="RedialException"/> if the peer needs version 1.
    /// </summary>
    public static async Task InitiateAsync(
        TransportChannel channel, string purpose, bool isVersion1, CancellationToken cancellation)
    {
        string requested = isVersion1 ? Version1 : Version2;
        string[]? tokens;
        try
        {
            await SendLineAsync(channel, requested, purpose, cancellation).ConfigureAwait(false);
            tokens = await ReadLineAsync(channel, cancellation).ConfigureAwait(false);
        }
        catch (SocketException) when (channel.IsSecure)
        {
            tokens = null;
        }

        if (tokens is not [Magic, string version, string status])
        {
            if (tokens is null)
            {
                // With TLS 1.3, the peer validates our certificate only after our side of the TLS handshake has completed.
                throw new TcpHandshakeException(channel.IsSecure
                    ? "it does not accept the certificate of this server; its log says why"
                    : "it closed the connection without a response")
                {
                    MayBeHarmless = true,
                };
            }

            throw new TcpHandshakeException("the program at that address is not a RaftSim server");
        }

        if (string.Equals(version, NeedsTls, StringComparison.Ordinal))
        {
            throw new TcpHandshakeException("it accepts only connections with TLS");
        }

        if (status is not "ok")
        {
            if (version is Version1 && !isVersion1)
            {
                throw new RedialException("it uses transport version 1") { IsVersion1 = true };
            }
            throw new TcpHandshakeException(IsSupported(version)
                ? $"it does not accept connections for {purpose}"
                : $"it uses transport version {version}, but this server uses {Version2}");
        }

        channel.HasKeepAlives = !isVersion1 && version is Version2;
    }

    /// <summary>
    /// Reads the handshake on an inbound connection and responds. Throws <see cref="TcpHandshakeException"/> to reject the
    /// connection.
    /// </summary>
    /// <param name="channel">The connection.</param>
    /// <param name="acceptsStreams">Whether this server accepts streams.</param>
    /// <param name="needsTls">Whether this server accepts only connections with TLS.</param>
    /// <param name="cancellation">Cancels the handshake.</param>
    /// <returns>The lane of the connection; <see langword="null"/> for a stream.</returns>
    public static async Task<Lane?> AcceptAsync(
        TransportChannel channel, bool acceptsStreams, bool needsTls, CancellationToken cancellation)
    {
        string[]? tokens = await ReadLineAsync(channel, cancellation).ConfigureAwait(false);
        if (tokens is null)
        {
            throw new TcpHandshakeException("the other side closed it before the handshake") { MayBeHarmless = true };
        }

        if (tokens is not [Magic, string version, string laneName])
        {
            throw new TcpHandshakeException("the other side is not a RaftSim server");
        }

        if (needsTls && !channel.IsSecure)
        {
            // A server of an older release logs this as a version that it does not support.
            await SendLineAsync(channel, NeedsTls, "refused", cancellation).ConfigureAwait(false);
            throw new TcpHandshakeException("the other side does not use TLS, which this server requires")
            {
                Cause = TcpRejection.Certificate,
            };
        }

        int lane = Array.IndexOf(LaneNames, laneName);
        bool isStream = acceptsStreams && string.Equals(laneName, Stream, StringComparison.Ordinal);
        if (!IsSupported(version) || (lane < 0 && !isStream))
        {
            await SendLineAsync(channel, IsSupported(version) ? version : Version2, "refused", cancellation)
                .ConfigureAwait(false);
            throw new TcpHandshakeException(IsSupported(version)
                ? $"the other side asks for {laneName}, which this server does not accept"
                : $"the other side uses transport version {version}, but this server uses {Version2}")
            {
                Cause = TcpRejection.Version,
                MayBeHarmless = IsSupported(version) && string.Equals(laneName, Stream, StringComparison.Ordinal),
            };
        }

        channel.HasKeepAlives = version is Version2;
        await SendLineAsync(channel, version, "ok", cancellation).ConfigureAwait(false);
        return isStream ? null : (Lane)lane;
    }

    private static bool IsSupported(string version) => version is Version1 or Version2;

    private static ValueTask SendLineAsync(
        TransportChannel channel, string version, string token, CancellationToken cancellation) =>
        channel.SendAsync(Encoding.ASCII.GetBytes($"{Magic} {version} {token}\n"), cancellation);

    // Neither side sends more than one line before its peer has responded. Returns null if the peer closed the connection
    // without sending anything.
    private static async Task<string[]?> ReadLineAsync(TransportChannel channel, CancellationToken cancellation)
    {
        byte[] line = new byte[LineBytesMax];
        int length = 0;
        while (length == 0 || line[length - 1] != '\n')
        {
            int count = await channel.ReceiveAsync(line.AsMemory(length), cancellation).ConfigureAwait(false);
            length += count;
            if (length == 0)
            {
                return null;
            }

            bool hasSecondLine = line.AsSpan(0, length - 1).Contains((byte)'\n');
            bool isTooLong = length == LineBytesMax && line[^1] != '\n';
            if (count == 0 || hasSecondLine || isTooLong)
            {
                return [];
            }
        }

        // Accepts only printable ASCII: the tokens may be logged, and no server sends other characters.
        return line.AsSpan(0, length - 1).ContainsAnyExceptInRange((byte)' ', (byte)'~')
            ? []
            : Encoding.ASCII.GetString(line, 0, length - 1).Split(' ');
    }
}

/// <summary>A connection was rejected during its handshake.</summary>
internal sealed class TcpHandshakeException : Exception
{
    public TcpHandshakeException(string message) : base(message) { }

    public TcpHandshakeException(string message, Exception inner) : base(message, inner) { }

    public TcpHandshakeException() { }

    /// <summary>
    /// Whether a correct server can cause this: it gave up while either side was stalled, or it opened a stream while this one
    /// was starting.
    /// </summary>
    public bool MayBeHarmless { get; init; }

    /// <summary>Whether TLS was offered, and the peer closed the connection without sending anything.</summary>
    public bool IsPlaintextPeer { get; init; }

    /// <summary>The category under which the rejection log counts it.</summary>
    public TcpRejection Cause { get; init; } = TcpRejection.UnknownProtocol;
}
