// A server whose state is a number of MiB. Its snapshot has that size, and is generated and checked as it streams.
using System.Buffers;
using RaftSim;
using RaftSim.DotNext;
using RaftSim.Http;
using RaftSim.Runtime;
using RaftSim.Server;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddSingleton<IStateMachine, Noise>();
builder.Services.AddRaftServer(
    builder.Configuration.GetSection("Raft"),
    options => options.Engine = builder.Configuration["engine"] is "dotnext" ? new DotNextEngine() : null);

WebApplication app = builder.Build();
app.MapPut("/size/{mebibytes}", async (long mebibytes, RaftClient raft) =>
{
    await raft.ApplyAsync(BitConverter.GetBytes(mebibytes));
});
app.MapGet("/size", async (RaftClient raft) => BitConverter.ToInt64((await raft.QueryStaleAsync(default)).Span));
app.MapOperatorApi().AllowAnonymous();
app.Run();

internal sealed class Noise : IStateMachine
{
    // Its length is a prime, so parts in a wrong order do not match.
    private static readonly byte[] _pattern = [.. Enumerable.Range(0, 999_983).Select(i => (byte)Prng.Hash(1, (ulong)i))];

    private long _mebibytes;

    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => _mebibytes = BitConverter.ToInt64(entry.Payload.Span);

    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => result.Write(BitConverter.GetBytes(_mebibytes));

    public ISnapshotSource Capture() => new Source(_mebibytes << 20);

    public ISnapshotSink BeginRestore() => new Sink(this);

    private static ReadOnlySpan<byte> At(long position, long length)
    {
        ReadOnlySpan<byte> rest = _pattern.AsSpan((int)(position % _pattern.Length));
        return rest[..(int)Math.Min(rest.Length, length)];
    }

    private sealed class Source(long length) : ISnapshotSource
    {
        private long _position;

        public int Read(Span<byte> buffer)
        {
            ReadOnlySpan<byte> next = At(_position, Math.Min(buffer.Length, length - _position));
            next.CopyTo(buffer);
            _position += next.Length;
            return next.Length;
        }

        public void Dispose() { }
    }

    private sealed class Sink(Noise machine) : ISnapshotSink
    {
        private long _position;

        public void Write(ReadOnlySpan<byte> bytes)
        {
            while (!bytes.IsEmpty)
            {
                ReadOnlySpan<byte> expected = At(_position, bytes.Length);
                bytes = bytes.StartsWith(expected) ? bytes[expected.Length..] : throw new InvalidDataException("wrong bytes");
                _position += expected.Length;
            }
        }

        public void Commit() => machine._mebibytes = _position >> 20;

        public void Dispose() { }
    }
}
