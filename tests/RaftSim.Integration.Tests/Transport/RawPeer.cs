using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>One end of a connection, which can send valid or invalid data.</summary>
internal sealed class RawPeer(Socket socket) : IDisposable
{
    /// <summary>The timeout for the other end, because this one sends no keepalives.</summary>
    public static readonly TimeSpan WriteTimeout = TimeSpan.FromDays(1);

    public static async Task<RawPeer> ConnectAsync(EndPoint endpoint)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(endpoint);
        return new(socket);
    }

    /// <summary>Connects, and introduces itself as a server.</summary>
    public static async Task<RawPeer> IntroducedAsync(EndPoint endpoint, string lane = "control")
    {
        RawPeer peer = await ConnectAsync(endpoint);
        await peer.SendAsync($"RaftSim 2 {lane}\n");
        Assert.Equal("RaftSim 2 ok\n", await peer.ReadAsync());
        return peer;
    }

    /// <summary>Returns a valid frame.</summary>
    public static byte[] Frame(ReadOnlySpan<byte> body)
    {
        byte[] frame = new byte[8 + body.Length];
        BinaryPrimitives.WriteInt32LittleEndian(frame, body.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(frame.AsSpan(4), Crc32C.Compute(body));
        body.CopyTo(frame.AsSpan(8));
        return frame;
    }

    /// <summary>Returns a valid message.</summary>
    public static byte[] Body(ServerAddress to, ulong round, ServerAddress? from = null)
    {
        Envelope envelope = Pings.To(to, round);
        ArrayBufferWriter<byte> output = new();
        WireCodec.Encode(envelope with { FromAddress = from ?? envelope.FromAddress }, output);
        return output.WrittenSpan.ToArray();
    }

    /// <summary>Reads the introduction of a server that has dialed, and accepts it.</summary>
    public async Task WelcomeAsync()
    {
        await ReadAsync();
        await SendAsync("RaftSim 2 ok\n");
    }

    public Task SendAsync(string text) => SendAsync(Encoding.ASCII.GetBytes(text));

    public async Task SendAsync(byte[] bytes)
    {
        for (int sent = 0; sent < bytes.Length;)
        {
            sent += await socket.SendAsync(bytes.AsMemory(sent));
        }
    }

    /// <summary>Returns the next data other than acknowledgements, or an empty text if the connection is closed.</summary>
    public async Task<string> ReadAsync()
    {
        byte[] heard = new byte[256];
        try
        {
            int count;
            do
            {
                count = await socket.ReceiveAsync(heard).DefaultTimeout();
            }
            while (count > 0 && !heard.AsSpan(0, count).ContainsAnyExcept(KeepAliveResponder.Ack));

            return Encoding.ASCII.GetString(heard, 0, count);
        }
        catch (SocketException)
        {
            return "";
        }
    }

    /// <summary>Returns the message in the next frame.</summary>
    public async Task<Envelope> ReadFrameAsync()
    {
        byte[] header = await ReadExactlyAsync(8);
        byte[] body = await ReadExactlyAsync(BinaryPrimitives.ReadInt32LittleEndian(header));
        Assert.Equal(Crc32C.Compute(body), BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(4)));
        Assert.True(WireCodec.TryDecode(body, out Envelope envelope, out string error), error);
        return envelope;
    }

    public void Dispose() => socket.Dispose();

    private async Task<byte[]> ReadExactlyAsync(int count)
    {
        byte[] bytes = new byte[count];
        await using NetworkStream stream = new(socket);
        await stream.ReadExactlyAsync(bytes).AsTask().DefaultTimeout();
        return bytes;
    }
}

/// <summary>Listens in place of a server, and lets a test control each connection.</summary>
internal sealed class RawListener : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public RawListener(IPEndPoint? endpoint = null)
    {
        _socket.Bind(endpoint ?? new IPEndPoint(IPAddress.Loopback, 0));
        _socket.Listen();
    }

    public ServerAddress Address => new(_socket.LocalEndPoint!.ToString()!);

    public async Task<RawPeer> AcceptAsync() => new(await _socket.AcceptAsync().DefaultTimeout());

    /// <summary>Lets a server send until it dials, which a backoff may delay.</summary>
    public async Task<RawPeer> AcceptAsync(Action send)
    {
        Task<RawPeer> accepting = AcceptAsync();
        await Repeat.UntilAsync(send, () => accepting.IsCompleted);
        return await accepting;
    }

    public void Dispose() => _socket.Dispose();
}
