using System.Buffers.Binary;
using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests reading frames from a stream that the network can split anywhere, and the memory that they use.</summary>
[Deterministic]
public sealed class TcpFrameReaderTests
{
    [Property(Replay = "1,7")]
    public void Every_body_is_read_completely(NonEmptyArray<PositiveInt> sizes, NonEmptyArray<PositiveInt> cuts)
    {
        byte[][] bodies = [.. sizes.Get.Select((size, at) => Body(size.Get * size.Get * 50, at))];
        byte[] stream = [.. bodies.SelectMany(body => RawPeer.Frame(body))];
        TcpFrameMemory memory = new(Limits.MessageBytesMax);
        TcpFrameReader reader = new(memory.NewAccount(() => { }));
        List<byte[]> read = [];
        for (int at = 0, step = 0; at < stream.Length; step++)
        {
            int cut = cuts.Get[step % cuts.Get.Length].Get * 1_000;
            int count = Math.Min(Math.Min(cut, reader.ReceiveBuffer.Length), stream.Length - at);
            stream.AsSpan(at, count).CopyTo(reader.ReceiveBuffer.Span);
            reader.Advance(count);
            at += count;
            while (reader.TryTake(out byte[]? body))
            {
                read.Add(body);
            }
        }

        Assert.Null(reader.Error);
        Assert.Equal(bodies, read);
        Assert.Equal(0, memory.Reserved);
        Assert.False(reader.IsInFrame);
    }

    [Fact]
    public void Memory_grows_with_what_has_arrived()
    {
        TcpFrameMemory memory = new(Limits.MessageBytesMax);
        TcpFrameReader reader = new(memory.NewAccount(() => { }));
        byte[] header = new byte[8];
        BinaryPrimitives.WriteInt32LittleEndian(header, Limits.MessageBytesMax);
        header.CopyTo(reader.ReceiveBuffer);
        reader.Advance(header.Length);
        Assert.False(reader.TryTake(out _));
        Assert.InRange(memory.Reserved, 1, TcpFrameMemory.BlockBytes);
        for (long arrived = 0; arrived < Limits.MessageBytesMax - 1;)
        {
            int count = Math.Min(reader.ReceiveBuffer.Length, (int)(Limits.MessageBytesMax - 1 - arrived));
            reader.Advance(count);
            arrived += count;
            Assert.False(reader.TryTake(out _));
            Assert.InRange(memory.Reserved, arrived, arrived + TcpFrameMemory.BlockBytes);
        }
    }

    [Fact]
    public void The_oldest_frame_of_an_unverified_peer_is_evicted_first()
    {
        List<string> lost = [];
        TcpFrameMemory memory = new(100);
        TcpFrameMemory.Account server = memory.NewAccount(() => lost.Add("server"));
        TcpFrameMemory.Account old = memory.NewAccount(() => lost.Add("old"));
        TcpFrameMemory.Account young = memory.NewAccount(() => lost.Add("young"));
        server.IsEstablished = true;
        Assert.True(server.TryReserve(30));
        Assert.True(old.TryReserve(30));
        Assert.True(young.TryReserve(40));
        Assert.False(old.TryReserve(1));
        Assert.Equal(["old"], lost);
        Assert.True(server.TryReserve(31));
        Assert.Equal(["old", "young"], lost);
        Assert.Equal(61, memory.Reserved);
    }

    [Fact]
    public void Second_large_frame_gets_its_memory_at_once()
    {
        TcpFrameMemory memory = new(Limits.MessageBytesMax);
        TcpFrameReader reader = new(memory.NewAccount(() => { }));
        byte[] frame = RawPeer.Frame(Body(1 << 20, 1));
        int reads = 0;
        for (int round = 0; round < 2; round++)
        {
            reads = 0;
            for (int at = 0; at < frame.Length; reads++)
            {
                int count = Math.Min(reader.ReceiveBuffer.Length, frame.Length - at);
                frame.AsSpan(at, count).CopyTo(reader.ReceiveBuffer.Span);
                reader.Advance(count);
                at += count;
                Assert.Equal(at == frame.Length, reader.TryTake(out _));
            }

            Assert.False(reader.TryTake(out _));
        }

        Assert.Equal(2, reads);
    }

    private static byte[] Body(int length, int seed)
    {
        byte[] body = new byte[length];
        for (int at = 0; at < length; at++)
        {
            body[at] = (byte)((at * 31) + seed);
        }

        return body;
    }
}
