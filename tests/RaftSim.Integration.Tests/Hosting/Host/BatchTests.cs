using System.Threading.Channels;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>
/// Tests how a server gathers the commands and queries of its callers. Source: docs/internals/ARCHITECTURE.md, Threads.
/// </summary>
public sealed class BatchTests
{
    private static readonly Duration _hour = Duration.Seconds(3_600);

    private readonly WatchedTime _time = new();
    private readonly Inbox _inbox;

    public BatchTests() => _inbox = new(new MonotonicClock(_time), 10);

    // Other inputs overtake held requests, so an event loop iteration for an acknowledgement does not split a batch.
    [Fact]
    public async Task Held_requests_are_processed_together_after_their_release()
    {
        _inbox.TryAddToBatch(1, SumMachine.Add(1), _hour);
        _inbox.TryPost(ServerInput.DiskCompleted(default));
        _inbox.TryAddToBatch(2, SumMachine.Add(2), _hour);
        Assert.Equal("DiskCompleted", await TakeAsync());

        _inbox.ReleaseBatch();

        Assert.Equal("Requested Requested", await TakeAsync());
    }

    // A thread pool that never gets to the release delays a request only until the limit, which later ones do not extend.
    [Fact]
    public async Task A_request_is_held_no_longer_than_the_limit()
    {
        Task<string> taken = TakeAsync();
        await _time.Timers.Reader.ReadAsync().AsTask().DefaultTimeout();
        _inbox.TryAddToBatch(1, SumMachine.Add(1), _hour);
        await _time.Timers.Reader.ReadAsync().AsTask().DefaultTimeout();
        _time.Advance(_hour.ToTimeSpan() / 2);
        _inbox.TryAddToBatch(2, SumMachine.Add(2), _hour);
        Assert.Equal(2, _inbox.BatchedCount);

        _time.Advance(_hour.ToTimeSpan() / 2);

        Assert.Equal("Requested Requested", await taken);
    }

    // A server that stops has seen all requests that it accepted before, so it can still answer them.
    [Fact]
    public async Task A_stop_comes_after_the_held_requests()
    {
        _inbox.TryAddToBatch(1, SumMachine.Add(1), _hour);
        _inbox.TryPost(ServerInput.StopRequested());

        Assert.Equal("Requested StopRequested", await TakeAsync());
    }

    [Fact]
    public async Task Commands_enter_the_log_in_the_order_of_their_calls()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 1, stateMachine: _ => new SumMachine());
        LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();

        ServerReply[] replies = await Task.WhenAll(Enumerable.Range(1, 1_000).Select(call =>
            server.RequestAsync(call % 100 == 0 ? new GetRaftConfigurationRequest(false) : SumMachine.Add(1))))
            .DefaultTimeout();

        LogIndex[] indexes = [.. replies.OfType<CommandReply>().Select(reply => reply.Index)];
        Assert.Equal(990, indexes.Length);
        Assert.Equal(indexes.Order(), indexes);
    }

    [Theory]
    [InlineData("answer")]
    [InlineData("cancel")]
    [InlineData("full batch")]
    [InlineData("other request")]
    [InlineData("time")]
    public async Task Commands_wait_for_the_previous_one_until_their_batch_is_due(string cause)
    {
        using Gate apply = new();
        using CancellationTokenSource caller = new();
        StubStateMachine machine = new() { OnApply = (_, _) => apply.Pass() };
        await using ServerHost server = TestBed.Single(machine, options => options.RequestTimeout = _hour);
        server.BatchDelayMax = cause == "time" ? Duration.Milliseconds(2) : _hour;
        await server.StartAsync().DefaultTimeout();
        _ = server.RequestAsync(SumMachine.Add(1), caller.Token);
        await apply.WhenReachedAsync();
        await server.RequestAsync(new GetRaftConfigurationRequest(true)).DefaultTimeout();
        LogIndex before = server.Status.LastIndex;
        Task<ServerReply>[] held = [.. Enumerable.Range(0, 63).Select(_ => server.RequestAsync(SumMachine.Add(1)))];
        Assert.True(cause == "time" || server.BatchedCount == held.Length);

        await (cause switch
        {
            "answer" => Task.Run(apply.Open),
            "cancel" => caller.CancelAsync(),
            "full batch" => Task.FromResult(server.RequestAsync(SumMachine.Add(1))),
            "other request" => server.RequestAsync(new GetRaftConfigurationRequest(true)),
            _ => Task.CompletedTask,
        });

        await Wait.UntilAsync(() => server.Status.Commit >= before + 63);
        apply.Open();
        AssertEach(await Task.WhenAll(held).DefaultTimeout(), reply => Assert.IsType<CommandReply>(reply));
    }

    [Theory]
    [InlineData("time", "Requested Requested")]
    [InlineData("end", "Requested Requested")]
    [InlineData("other input", "Requested Requested DiskCompleted")]
    public async Task Deferred_inputs_wait_for_the_next_iteration(string cause, string expected)
    {
        Task<string> taken = TakeAsync();
        await _time.Timers.Reader.ReadAsync().AsTask().DefaultTimeout();
        _inbox.TryDefer(ServerInput.Requested(1, new QueryRequest(default)), _hour);
        Assert.Equal(_hour.ToTimeSpan(), await _time.Timers.Reader.ReadAsync().AsTask().DefaultTimeout());
        _time.Advance(_hour.ToTimeSpan() / 2);
        _inbox.TryDefer(ServerInput.Requested(2, new QueryRequest(default)), _hour);
        Assert.Equal(2, _inbox.Depth);

        switch (cause)
        {
            case "time":
                _time.Advance(_hour.ToTimeSpan() / 2);
                break;
            case "end":
                _inbox.EndDeferral();
                _inbox.Wake();
                break;
            default:
                _inbox.TryPost(ServerInput.DiskCompleted(default));
                break;
        }

        Assert.Equal(expected, await taken);
    }

    [Fact]
    public async Task A_slow_query_does_not_delay_the_response_to_an_earlier_one()
    {
        using Gate apply = new();
        using ManualResetEventSlim mayAnswer = new();
        StubStateMachine machine = new()
        {
            OnApply = (_, _) => apply.Pass(),
            OnQuery = (query, _) => mayAnswer.Wait(query.IsEmpty ? 0 : Timeout.Infinite),
        };
        await using ServerHost server = await TestBed.StartSingleAsync(machine, options => options.RequestTimeout = _hour);
        _ = server.RequestAsync(SumMachine.Add(1));
        await apply.WhenReachedAsync();
        Task<ServerReply> quick = server.RequestAsync(new QueryRequest(default));
        Task<ServerReply> slow = server.RequestAsync(new QueryRequest(new byte[1]));
        await server.RequestAsync(new GetRaftConfigurationRequest(false)).DefaultTimeout();

        apply.Open();

        Assert.IsType<QueryReply>(await quick.DefaultTimeout());
        mayAnswer.Set();
        Assert.IsType<QueryReply>(await slow.DefaultTimeout());
    }

    private Task<string> TakeAsync() => TestBed.OnThreadAsync(() =>
    {
        Assert.True(_inbox.TryTake(new MonoTime((_hour * 24).Nanos), out ReadOnlySpan<ServerInput> inputs));
        return string.Join(' ', inputs.ToArray().Select(input => input.Kind));
    });

    // Reports each timer, which shows that the inbox has gone to sleep.
    private sealed class WatchedTime : FakeTimeProvider
    {
        public Channel<TimeSpan> Timers { get; } = Channel.CreateUnbounded<TimeSpan>();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            ITimer timer = base.CreateTimer(callback, state, dueTime, period);
            Timers.Writer.TryWrite(dueTime);
            return timer;
        }
    }
}
