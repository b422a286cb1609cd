using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftSim.Http;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Gives mutated bytes to the code that reads a connection between servers.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class TcpFuzzTests
{
    [Fact]
    public void Any_bytes_give_frames_or_a_one_line_error() =>
        new Fuzz(BytesPerByte: 8, FixedBytes: 64 << 10) { Count = 20_000 }.Bytes(
        [[.. RawPeer.Frame([1]), .. RawPeer.Frame(new byte[20]), .. RawPeer.Frame([2, 3])], RawPeer.Frame(new byte[5_000])],
        static stream =>
        {
            TcpFrameReader reader = new(new TcpFrameMemory(Limits.MessageBytesMax).NewAccount(static () => { }));
            for (int at = 0; at < stream.Length && reader.Error is null;)
            {
                int count = Math.Min(Math.Min(1 + (at % 1_000), reader.ReceiveBuffer.Length), stream.Length - at);
                stream.AsSpan(at, count).CopyTo(reader.ReceiveBuffer.Span);
                reader.Advance(count);
                at += count;
                while (reader.TryTake(out byte[]? body))
                {
                    Assert.True(body.Length < at);
                }
            }

            return reader.Error;
        });

    [Fact]
    public void Any_bytes_of_a_stream_give_data_or_end_it() =>
        new Fuzz(BytesPerByte: 8, FixedBytes: 256 << 10) { Count = 2_000 }.Bytes(
        [[0, 0, 0, 0, 3, 0, 0, 0, 1, 2, 3, 0, 0, 0, 0, 1, 0, 0, 0, 4, 255, 255, 255, 255]],
        static bytes =>
        {
            KeepAliveTimeout timeout = new(TimeSpan.Zero, new(TimeProvider.System));
            using KeepAliveStream stream = new(new MemoryStream([.. bytes]), timeout, static _ => { });
            byte[] data = new byte[bytes.Length + 1];
            return stream.ReadAtLeast(data, data.Length, throwOnEndOfStream: false) > 0 ? null : "it ends without data";
        });

    [Fact]
    public void No_changed_hello_is_verified()
    {
        byte[][] keys = [HandshakeMessage.KeyOf(WebHosts.Secret)];
        string hello = new HandshakeMessage(new("a:1"), new("[::1]:2")).ToHeader(keys, null);
        new Fuzz(BytesPerByte: 64, FixedBytes: 64 << 10) { Count = 2_000 }.Texts([hello], text =>
        {
            HandshakeMessage? verified = HandshakeMessage.Verify(text, keys, null)?.Message;
            Assert.Equal(hello, verified?.ToHeader(keys, null) ?? hello);
            return verified is null ? "refused" : null;
        });
    }

    [Theory]
    [InlineData(true, "RaftSim 2 control\n")]
    [InlineData(false, "RaftSim 2 ok\n")]
    public void Any_introduction_is_accepted_or_refused(bool isIncoming, string sample)
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        new Fuzz(BytesPerByte: 4, FixedBytes: 64 << 10) { Count = 600 }.Texts([sample], text =>
        {
            using Socket peer = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            peer.Connect(listener.LocalEndpoint);
            using Socket own = listener.AcceptSocket();
            peer.Send(Encoding.UTF8.GetBytes(text[..Math.Min(text.Length, 1_000)]));
            peer.Shutdown(SocketShutdown.Send);
            try
            {
                TcpChannel channel = new(own);
                Task handshake = isIncoming
                    ? TcpHandshake.AcceptAsync(channel, acceptsStreams: true, needsTls: false, null, CancellationToken.None)
                    : TcpHandshake.InitiateAsync(channel, "control", CancellationToken.None);
                handshake.GetAwaiter().GetResult();
                return null;
            }
            catch (TcpHandshakeException e)
            {
                return e.Message;
            }
        });
    }
}
