using System.Buffers;
using RaftSim.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests queries that run beside commands.</summary>
public sealed class SlowQueryTests
{
    private static readonly byte[] _inline = [0];
    private static readonly byte[] _beside = [1];
    private static readonly byte[] _slow = [2];

    // While many queries hang on every server, commands, other queries and a restore complete. The hanging ones then
    // answer from the state in which they began.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Slow_queries_delay_nothing(string engine)
    {
        using Gate gate = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new Counter(gate.Pass),
            configure: options => options.RequestTimeout = Duration.Seconds(90),
            engine: engine);
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await using ClientSession session = await ClientSession.OpenAsync([leader]).DefaultTimeout();
        await using MemoryStream archive = new();
        await new RaftClient(leader).SaveAsync(archive).DefaultTimeout();
        await session.ApplyAsync(default).DefaultTimeout();
        Task<long>[] slow =
            [.. cluster.Servers.SelectMany(server => Enumerable.Range(0, 8).Select(_ => AskAsync(server, _slow)))];
        await gate.WhenReachedAsync(slow.Length);

        await session.ApplyAsync(default).DefaultTimeout();
        await RequireEverywhereAsync(2);
        await new RaftClient(leader).RestoreAsync(archive).DefaultTimeout();
        await RequireEverywhereAsync(0);

        Assert.DoesNotContain(slow, query => query.IsCompleted);
        gate.Open();
        AssertEach(await Task.WhenAll(slow), count => Assert.Equal(1, count));

        async Task RequireEverywhereAsync(long count)
        {
            foreach (LocalServer server in cluster.Servers)
            {
                Assert.Equal((count, count), (await AskAsync(server, _inline), await AskAsync(server, _beside)));
            }
        }
    }

    [Fact]
    public async Task Queries_that_no_caller_waits_for_are_dropped()
    {
        using Gate gate = new();
        await using ServerHost host =
            await TestBed.StartSingleAsync(InlineQueries(gate.Pass), options => options.RequestTimeout = Duration.Seconds(1));
        await Wait.UntilAsync(() => host.Status.Applied.Value > 2);
        Task<ServerReply> first = host.RequestAsync(new QueryRequest(_slow));
        await gate.WhenReachedAsync(1);

        ServerReply[] late = await Task.WhenAll(first, host.RequestAsync(new QueryRequest(_slow))).DefaultTimeout();
        gate.Open();

        AssertEach(late, static reply => Assert.Equal(
            "the query timed out: the state machine has not responded within 1s", ErrorText.Of((ErrorReply)reply)));
        Assert.Equal(2, await AskAsync(host, _inline));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_running_query_ends_after_its_caller_has_left_only_if_it_can_be_abandoned(bool canAbandon)
    {
        using Gate gate = new();
        using CancellationTokenSource caller = new();
        TaskCompletionSource<Exception?> ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using ServerHost host = await TestBed.StartSingleAsync(new Searcher(canAbandon, result =>
        {
            gate.Pass();
            ended.SetResult(Record.Exception(() => result.GetMemory()));
        }));
        Task<ServerReply> query = host.RequestAsync(new QueryRequest(_slow), caller.Token);
        await gate.WhenReachedAsync(1);

        await caller.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => query);
        gate.Open();

        Assert.Equal(canAbandon, await ended.Task.DefaultTimeout() is OperationCanceledException);
    }

    // A stop waits for all queries that have begun, including those that have no thread yet. So each can end its
    // transaction, and the state machine can be disposed afterwards.
    [Fact]
    public async Task A_stop_waits_for_queries()
    {
        using Gate gate = new();
        await using ServerHost host =
            await TestBed.StartSingleAsync(new Counter(gate.Pass), options => options.RequestTimeout = Duration.Seconds(90));
        await AskAsync(host, _inline);
        Task<ServerReply>[] queries = [.. Enumerable.Range(0, 260).Select(_ => host.RequestAsync(new QueryRequest(_slow)))];
        await AskAsync(host, _inline);
        await gate.WhenReachedAsync(256);

        Task<int> passedAtStop = StopAsync();
        AssertEach(await Task.WhenAll(queries).DefaultTimeout(), reply => Assert.IsType<ErrorReply>(reply));
        gate.Open();
        Assert.Equal(260, await passedAtStop.DefaultTimeout());

        async Task<int> StopAsync()
        {
            await host.StopAsync();
            return gate.Passed;
        }
    }

    [Fact]
    public async Task A_failing_query_harms_only_its_caller()
    {
        ServerHost? own = null;
        await using ServerHost host = own = TestBed.Single(new Counter(
            () => new RaftClient(own!).QueryAsync(_inline).GetAwaiter().GetResult()));
        await host.StartAsync().DefaultTimeout();

        RaftRequestException failure = await Assert.ThrowsAsync<RaftRequestException>(() => AskAsync(host, _slow));
        Assert.Contains("must not call its own server", failure.Message, StringComparison.Ordinal);
        failure = await Assert.ThrowsAsync<RaftRequestException>(() => AskAsync(host, []));
        Assert.Equal("the state machine failed the query: empty query", failure.Message);
        Assert.Equal(0, await AskAsync(host, _beside));
    }

    private static async Task<long> AskAsync(IOperator server, byte[] query) =>
        BitConverter.ToInt64((await new RaftClient(server).QueryAsync(query).DefaultTimeout()).Span);

    // Responds to each query with the number of queries so far.
    private static StubStateMachine InlineQueries(Action pass)
    {
        long count = 0;
        return new()
        {
            OnQuery = (_, result) =>
            {
                pass();
                result.Write(BitConverter.GetBytes(++count));
            },
        };
    }

    private sealed class Searcher(bool canAbandon, Action<IBufferWriter<byte>> search) : IStateMachine
    {
        public bool CanAbandonQueries => canAbandon;

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => result.Write(entry.Payload.Span);

        public Action<IBufferWriter<byte>> BeginQuery(ReadOnlyMemory<byte> query) => search;
    }

    private sealed class Counter(Action slowWork) : SimpleStateMachine
    {
        private long _count;

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => _count++;

        public override void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => Save(result);

        public override Action<IBufferWriter<byte>>? BeginQuery(ReadOnlyMemory<byte> query)
        {
            byte[] count = query.IsEmpty ? throw new FormatException("empty query") : BitConverter.GetBytes(_count);
            return query.Span.SequenceEqual(_inline) ? null : result =>
            {
                if (query.Span.SequenceEqual(_slow))
                {
                    slowWork();
                }

                result.Write(count);
            };
        }

        protected override void Save(IBufferWriter<byte> state) => state.Write(BitConverter.GetBytes(_count));

        protected override void Load(ReadOnlyMemory<byte> state) => _count = BitConverter.ToInt64(state.Span);
    }
}
