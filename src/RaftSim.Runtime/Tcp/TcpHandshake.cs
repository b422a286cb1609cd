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
    /// <summary>The framing version of this server.</summary>
    public const string FramingVersion = "2";

    private const string Magic = "RaftSim";

    // Sent instead of a version to a peer that connects without TLS.
    private const string NeedsTls = "TLS";
    private const int LineBytesMax = 64;

    // The purpose of a connection whose response has the server's identity, with an address of any length that DNS allows.
    private const string Trial = "trial";
    private const int TrialLineBytesMax = 1_024;

    private static readonly string[] LaneNames = ["control", "bulk", "datagram"];

    /// <summary>The purpose of a connection that carries a stream instead of a lane.</summary>
    public const string Stream = "stream";

    /// <summary>The purpose of a connection that carries a lane.</summary>
    public static string NameOf(Lane lane) => LaneNames[(int)lane];

    /// <summary>
    /// Performs the handshake on an outbound connection. Throws <see cref="TcpHandshakeException"/> if the peer rejects it.
    /// </summary>
    public static async Task InitiateAsync(TransportChannel channel, string purpose, CancellationToken cancellation)
    {
        if (await RequestAsync(channel, purpose, LineBytesMax, cancellation).ConfigureAwait(false) is not ["ok"])
        {
            throw new TcpHandshakeException($"it does not accept connections for {purpose}");
        }
    }

    /// <summary>Like <see cref="InitiateAsync"/>, but also throws unless the peer responds with the expected identity.</summary>
    public static async Task CheckIdentityAsync(TransportChannel channel, TrialIdentity expected, CancellationToken cancellation)
    {
        string[] response = await RequestAsync(channel, Trial, TrialLineBytesMax, cancellation).ConfigureAwait(false);
        string? mismatch = response is ["ok", string disk, string address]
            ? expected.FindMismatch(disk, address)
            : "it leads to a server that does not tell its identity, such as one that is starting";
        if (mismatch is not null)
        {
            throw new TcpHandshakeException(mismatch);
        }
    }

    /// <summary>
    /// Reads the handshake on an inbound connection and responds. Throws <see cref="TcpHandshakeException"/> to reject the
    /// connection.
    /// </summary>
    /// <param name="channel">The connection.</param>
    /// <param name="acceptsStreams">Whether this server accepts streams.</param>
    /// <param name="needsTls">Whether this server accepts only connections with TLS.</param>
    /// <param name="identity">What a trial is told; <see langword="null"/> if this server does not know it yet.</param>
    /// <param name="cancellation">Cancels the handshake.</param>
    /// <returns>The lane of the connection; <see langword="null"/> for a stream.</returns>
    public static async Task<Lane?> AcceptAsync(
        TransportChannel channel, bool acceptsStreams, bool needsTls, TrialIdentity? identity, CancellationToken cancellation)
    {
        string[]? tokens = await ReadLineAsync(channel, LineBytesMax, cancellation).ConfigureAwait(false);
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
            await SendLineAsync(channel, NeedsTls, "refused", cancellation).ConfigureAwait(false);
            throw new TcpHandshakeException("the other side does not use TLS, which this server requires")
            {
                Cause = TcpRejection.Certificate,
            };
        }

        if (version is FramingVersion && laneName is Trial && identity is not null)
        {
            // The connection stays open until the other side closes it, because closing a WebSocket may discard the response.
            await SendLineAsync(channel, FramingVersion, $"ok {identity.ToTokens()}", cancellation).ConfigureAwait(false);
            return Lane.Datagram;
        }

        int lane = Array.IndexOf(LaneNames, laneName);
        bool isStream = acceptsStreams && string.Equals(laneName, Stream, StringComparison.Ordinal);
        if (version is not FramingVersion || (lane < 0 && !isStream))
        {
            await SendLineAsync(channel, FramingVersion, "refused", cancellation).ConfigureAwait(false);
            throw new TcpHandshakeException(version is FramingVersion
                ? $"the other side asks for {laneName}, which this server does not accept"
                : $"the other side {DescribeOtherVersion(version)}")
            {
                Cause = TcpRejection.Version,
                MayBeHarmless = version is FramingVersion && laneName is Stream or Trial,
            };
        }

        await SendLineAsync(channel, FramingVersion, "ok", cancellation).ConfigureAwait(false);
        return isStream ? null : (Lane)lane;
    }

    // Returns the tokens of the response that follow its version.
    private static async Task<string[]> RequestAsync(
        TransportChannel channel, string purpose, int responseBytesMax, CancellationToken cancellation)
    {
        string[]? tokens;
        try
        {
            await SendLineAsync(channel, FramingVersion, purpose, cancellation).ConfigureAwait(false);
            tokens = await ReadLineAsync(channel, responseBytesMax, cancellation).ConfigureAwait(false);
        }
        catch (SocketException) when (channel.IsSecure)
        {
            tokens = null;
        }

        if (tokens is not [Magic, string version, _, ..])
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

        if (version is not FramingVersion)
        {
            throw new TcpHandshakeException($"it {DescribeOtherVersion(version)}");
        }

        return tokens[2..];
    }

    private static string DescribeOtherVersion(string version) =>
        version is "1" ? Compatibility.TooOld : $"uses transport version {version}, but this server uses {FramingVersion}";

    private static ValueTask SendLineAsync(
        TransportChannel channel, string version, string token, CancellationToken cancellation) =>
        channel.SendAsync(Encoding.ASCII.GetBytes($"{Magic} {version} {token}\n"), cancellation);

    // Neither side sends more than one line before its peer has responded. Returns null if the peer closed the connection
    // without sending anything.
    private static async Task<string[]?> ReadLineAsync(TransportChannel channel, int bytesMax, CancellationToken cancellation)
    {
        byte[] line = new byte[bytesMax];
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
            bool isTooLong = length == bytesMax && line[^1] != '\n';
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
    /// Whether a correct server can cause this: it gave up while either side was stalled, or it opened a stream or a trial while
    /// this one was starting.
    /// </summary>
    public bool MayBeHarmless { get; init; }

    /// <summary>Whether TLS was offered, and the peer closed the connection without sending anything.</summary>
    public bool IsPlaintextPeer { get; init; }

    /// <summary>The category under which the rejection log counts it.</summary>
    public TcpRejection Cause { get; init; } = TcpRejection.UnknownProtocol;
}
