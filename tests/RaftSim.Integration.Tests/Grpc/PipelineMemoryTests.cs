using Google.Protobuf;
using Grpc.Core;
using RaftSim.Grpc;
using RaftSim.Grpc.Protocol;
using RaftSim.Http.Access;
using RaftSim.Integration.Tests.Http;

namespace RaftSim.Integration.Tests.Grpc;

/// <summary>Tests the memory of a pipeline when its caller does not read its replies.</summary>
public sealed class PipelineMemoryTests : IDisposable
{
    private readonly CallMemory _memory = new();
    private readonly CancellationTokenSource _ending = new();
    private readonly Caller _caller = new();

    public void Dispose() => _ending.Dispose();

    [Fact]
    public async Task A_batch_is_parsed_as_its_requests_start()
    {
        PipelineCall call = new(new FakeOperator(), _caller, _memory, _ending);
        byte[] batch = [.. Enumerable.Range(0, 4 << 20).Select(static at => (byte)(at % 2 == 0 ? 0x0A : 0))];
        long before = GC.GetAllocatedBytesForCurrentThread();
        Task taking = call.StartBatchAsync(batch, GrantAll);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, batch.Length);
        Assert.NotEqual(0, _memory.Requests.Reserved);

        await _ending.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => taking);
        await call.WhenDrainedAsync().DefaultTimeout();
        Assert.Equal(0, _memory.Requests.Reserved);
    }

    // Answers that find no room are replaced by errors, so small queries cannot pile up large answers.
    [Fact]
    public async Task Unread_answers_are_bounded()
    {
        RaftSim.Server.QueryReply large = new(new(1), new byte[1_000_000]);
        PipelineCall call = new(new FakeOperator { Script = _ => large }, _caller, _memory, _ending);
        await call.StartBatchAsync(Queries(100), GrantAll);
        _caller.Reads.SetResult();
        await call.WhenDrainedAsync().DefaultTimeout();
        Assert.Equal(67, _caller.Replies.Count(static reply => reply.Query is not null));
        Assert.Equal(33, _caller.Replies.Count(static reply => reply.Error?.Kind == Error.Types.Kind.Busy));
        Assert.Equal(0, _memory.Replies.Reserved);
    }

    [Fact]
    public async Task A_pipeline_continues_when_memory_is_short()
    {
        Assert.True(_memory.Requests.TryReserve(64 << 20));
        FakeOperator server = new() { Script = _ => new RaftSim.Server.QueryReply(new(1), default) };
        Task taking = new PipelineCall(server, _caller, _memory, _ending).StartBatchAsync(Queries(10), GrantAll);
        Assert.Single(server.Requests);
        _caller.Reads.SetResult();
        await taking.DefaultTimeout();
        Assert.Equal(10, _caller.Replies.Count(static reply => reply.Query is not null));
    }

    private static ValueTask<AclPermissions> GrantAll(AclPermissions required) => new(AclPermissions.All);

    private static byte[] Queries(int count) =>
        new RequestBatch { Requests = { Enumerable.Repeat(new Request { Query = new() }, count) } }.ToByteArray();

    private sealed class Caller : IServerStreamWriter<ReplyBatch>
    {
        public TaskCompletionSource Reads { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public List<RaftSim.Grpc.Protocol.Reply> Replies { get; } = [];

        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(ReplyBatch message) => WriteAsync(message, CancellationToken.None);

        public async Task WriteAsync(ReplyBatch message, CancellationToken cancellationToken)
        {
            await Reads.Task.WaitAsync(cancellationToken);
            Replies.AddRange(message.Replies);
        }
    }
}
