using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests sessions as programs use them. Source: dissertation §6.3.</summary>
public sealed class ClientSessionTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Every_command_is_applied_once_while_leaders_die(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            3, null, new LoopbackHub { EncodesMessages = true }, _ => new SumMachine(), TestBed.KeepDeadServers, engine);
        await using ClientSession session =
            await ClientSession.OpenAsync(cluster.Servers, new() { Time = RunningTime.Clock }).DefaultTimeout();
        List<Task<ServerReply>> replies = [];
        for (int round = 0; round < 3; round++)
        {
            replies.AddRange(Enumerable.Range(1, 20).Select(number => session.ProposeAsync(SumMachine.Add(number).Payload)));
            LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
            await leader.KillAsync().DefaultTimeout();
            replies.AddRange(Enumerable.Range(1, 20).Select(number => session.ProposeAsync(SumMachine.Add(number).Payload)));
            await Task.WhenAll(replies).DefaultTimeout();
            await leader.StartAsync().DefaultTimeout();
        }

        AssertEach(replies, reply => Assert.IsType<CommandReply>(reply.Result));
        Assert.Equal(120, replies.Select(reply => ((CommandReply)reply.Result).Index).Distinct().Count());
        Assert.Equal(6 * 210, await TestBed.SumAsync(cluster.Servers[0]));
    }

    [Fact]
    public async Task A_lost_answer_is_recovered_by_a_retry()
    {
        await using ServerHost host = await TestBed.StartSingleAsync(new SumMachine());
        List<ServerReply> lost = [];
        StubOperator lossy = new(async (request, token) =>
        {
            ServerReply reply = await host.RequestAsync(request, token);
            if (request is not ProposeRequest || lost.Count == 2)
            {
                return reply;
            }

            lost.Add(reply);
            return new ErrorReply(ServerErrorKind.OutcomeUnknown, "lost");
        });
        await using ClientSession session = await TestBed.OpenSessionAsync(lossy);

        CommandReply reply = Assert.IsType<CommandReply>(
            await session.ProposeAsync(SumMachine.Add(5).Payload).DefaultTimeout());

        Assert.Equal(5, SumMachine.SumOf(reply));
        Assert.Equal([reply.Index, reply.Index], lost.Cast<CommandReply>().Select(static one => one.Index));
    }

    [Fact]
    public async Task A_server_that_is_listed_later_is_asked()
    {
        ScriptedOperator first = new();
        ScriptedOperator second = new();
        List<IOperator> servers = [first];
        Task<ClientSession> opening = ClientSession.OpenAsync(servers, new() { KeepsAlive = false });
        first.Answer(new SessionReply(new(3)));
        ClientSession session = await opening.DefaultTimeout();
        servers.Add(second);

        Task<ServerReply> reply = session.ProposeAsync(default);
        first.Answer(new ErrorReply(ServerErrorKind.NoLeader, "no leader"));
        await Wait.UntilAsync(() => first.Waiting + second.Waiting > 0);
        second.Answer(new CommandReply(new(4), default));
        await reply.DefaultTimeout();

        servers.Remove(second);
        reply = session.ProposeAsync(default);
        first.Answer(new CommandReply(new(5), default));
        Assert.IsType<CommandReply>(await reply.DefaultTimeout());
    }

    // A command that the caller's token does not allow is not repeated. But one server may not know the token yet.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_request_that_every_server_denies_is_not_retried(bool isNewToken)
    {
        ScriptedOperator first = new();
        ScriptedOperator second = new();
        Task<ClientSession> opening = ClientSession.OpenAsync([first, second], new() { KeepsAlive = false });
        first.Answer(new SessionReply(new(3)));
        ClientSession session = await opening.DefaultTimeout();
        Task<ServerReply> reply = session.ProposeAsync(default);
        ErrorReply denied = new(ServerErrorKind.Refused, "Permission denied") { Reason = ReasonCode.NotPermitted };
        first.Answer(denied);
        await second.AskedAsync(1);
        ServerReply last = isNewToken ? new CommandReply(new(4), default) : denied;
        second.Answer(last);
        Assert.Equal(last, await reply.DefaultTimeout());
        Assert.Equal(0, first.Waiting);
    }

    [Fact]
    public async Task A_command_that_times_out_ends_with_the_correct_outcome()
    {
        FakeTimeProvider time = new();
        ScriptedOperator server = new();
        ClientSession session = await OpenAsync(
            server, new() { RepeatFor = Duration.Seconds(1), KeepsAlive = false, Time = time });
        Task<ServerReply> reply = session.ProposeAsync(default);
        server.Answer(new ErrorReply(ServerErrorKind.OutcomeUnknown, "unknown"));
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromMilliseconds(100));
            if (server.Waiting > 0)
            {
                server.Answer(new ErrorReply(ServerErrorKind.NoLeader, "no leader"));
            }

            return reply.IsCompleted;
        });

        Assert.Equal(new ErrorReply(ServerErrorKind.OutcomeUnknown, "unknown"), await reply);

        reply = session.ProposeAsync(default);
        server.Answer(new ErrorReply(ServerErrorKind.SessionGone, "gone"));
        Assert.Equal(new ErrorReply(ServerErrorKind.SessionGone, "gone"), await reply);
    }

    [Fact]
    public async Task A_command_does_not_wait_forever_for_its_turn()
    {
        FakeTimeProvider time = new();
        ScriptedOperator server = new();
        ClientSession session = await OpenAsync(
            server, new() { RepeatFor = Duration.Seconds(1), KeepsAlive = false, Time = time });
        Task<ServerReply>[] first = [.. Enumerable.Range(0, Limits.SessionWindow).Select(_ => session.ProposeAsync(default))];
        Task<ServerReply> waits = session.ProposeAsync(default);
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(
            new ErrorReply(ServerErrorKind.Busy, "256 commands of the session have had no reply for 1s"),
            await waits.DefaultTimeout());

        server.Answer(new CommandReply(new(1), default));
        server.Answer(new CommandReply(new(2), default));
        Assert.IsType<CommandReply>(await first[1]);
        Task<ServerReply> next = session.ProposeAsync(default);
        await server.AskedAsync(Limits.SessionWindow + 2);
        Assert.False(next.IsCompleted);
    }

    [Fact]
    public async Task Many_callers_are_served_in_their_order()
    {
        const int Count = 20_000;
        ConcurrentQueue<ServerRequest> requests = [];
        StubOperator server = Immediate(requests, new CommandReply(new(9), default));
        ClientSession session =
            await ClientSession.OpenAsync([server], new() { KeepsAlive = false, Time = new FakeTimeProvider() });
        Task<ServerReply>[] replies = [.. Enumerable.Range(0, Count).Select(_ => session.ProposeAsync(default))];

        await Task.WhenAll(replies).DefaultTimeout();

        Assert.Equal(
            Enumerable.Range(1, Count).Select(number => (ulong)number),
            requests.OfType<ProposeRequest>().Select(request => request.Session!.Value.Number).Order());
    }

    [Fact]
    public async Task A_cancelled_caller_uses_no_sequence_number()
    {
        ScriptedOperator server = new();
        ClientSession session = await OpenAsync(server, new() { KeepsAlive = false, RepeatFor = Duration.Zero });
        List<Task<ServerReply>> first =
            [.. Enumerable.Range(0, Limits.SessionWindow).Select(_ => session.ProposeAsync(default))];
        using CancellationTokenSource cancel = new();
        Task<ServerReply> givenUp = session.ProposeAsync(default, cancel.Token);
        Task<ServerReply> last = session.ProposeAsync(default);
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => givenUp);

        server.Answer(new CommandReply(new(1), default));
        server.Answer(new CommandReply(new(2), default));
        await server.AskedAsync(Limits.SessionWindow + 2);

        Assert.Equal(Limits.SessionWindow + 1UL, Assert.IsType<ProposeRequest>(server.LastRequest).Session!.Value.Number);
        Assert.False(last.IsCompleted);
        AssertEach(first.Take(2), reply => Assert.IsType<CommandReply>(reply.Result));
    }

    [Fact]
    public async Task A_session_is_renewed_a_third_of_its_lifetime_after_its_last_use()
    {
        FakeTimeProvider time = new();
        ScriptedOperator server = new();
        ClientSession session = await OpenAsync(
            server, new() { Lifetime = Duration.Seconds(30), RepeatFor = Duration.Zero, Time = time });
        time.Advance(TimeSpan.FromSeconds(5));
        Task<ServerReply> used = session.ProposeAsync(default);
        server.Answer(new CommandReply(new(9), default));
        await used;
        time.Advance(TimeSpan.FromSeconds(9));
        Task<ServerReply> failed = session.ProposeAsync(default);
        server.Answer(new ErrorReply(ServerErrorKind.NoLeader, "no leader"));
        await failed;
        Assert.Equal(0, server.Waiting);

        time.Advance(TimeSpan.FromSeconds(1));
        await server.AskedAsync(4);

        Assert.Equal(new KeepSessionRequest(session.Id, OldestOpen: 3), server.LastRequest);
        time.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal(1, server.Waiting);
    }

    [Fact]
    public async Task A_disposed_session_is_closed_through_a_live_server()
    {
        FakeTimeProvider time = new();
        ConcurrentQueue<ServerRequest> requests = [];
        StubOperator first = Immediate([], new ErrorReply(ServerErrorKind.Refused, "not running"));
        StubOperator second = Immediate(requests, new DoneReply());
        ClientSession session = await ClientSession.OpenAsync(
            [first, second], new() { Lifetime = Duration.Seconds(3), Time = time }).DefaultTimeout();

        await session.DisposeAsync().AsTask().DefaultTimeout();
        await session.DisposeAsync().AsTask().DefaultTimeout();

        Assert.Equal([new CloseSessionRequest(session.Id)], requests);
    }

    [Fact]
    public async Task An_invalid_value_is_refused_with_its_name()
    {
        ScriptedOperator server = new();
        Assert.StartsWith("no servers", (await Assert.ThrowsAsync<ArgumentException>(
            () => ClientSession.OpenAsync([]))).Message, StringComparison.Ordinal);
        Assert.StartsWith("Lifetime 10ms: must be 1s to 720h0m0s", (await Assert.ThrowsAsync<ArgumentException>(
            () => OpenAsync(server, new() { Lifetime = Duration.Milliseconds(10) }))).Message, StringComparison.Ordinal);
        Assert.StartsWith("RepeatFor -1ns: must not be negative", (await Assert.ThrowsAsync<ArgumentException>(
            () => OpenAsync(server, new() { RepeatFor = new(-1) }))).Message, StringComparison.Ordinal);
        Assert.Equal(0, server.Waiting);

        Task<ClientSession> refused = ClientSession.OpenAsync([server], new() { RepeatFor = Duration.Zero });
        server.Answer(new ErrorReply(ServerErrorKind.NoLeader, "No cluster leader"));
        Assert.Equal("no session could be opened: No cluster leader",
            (await Assert.ThrowsAsync<ServerFailedException>(() => refused)).Message);

        ClientSession session = await OpenAsync(server, new() { KeepsAlive = false });
        ErrorReply error = Assert.IsType<ErrorReply>(await session.ProposeAsync(new byte[Limits.CommandBytesMax + 1]));
        Assert.Equal("command of 1048577 bytes: at most 1048576 are allowed", error.Text);
        Assert.Equal(0, server.Waiting);
    }

    private static async Task<ClientSession> OpenAsync(ScriptedOperator server, ClientSessionOptions options)
    {
        Task<ClientSession> opening = ClientSession.OpenAsync([server], options);
        if (server.Waiting > 0)
        {
            server.Answer(new SessionReply(new(7)));
        }

        return await opening;
    }

    // Opens a session when asked, and records every other request and gives it a fixed reply.
    private static StubOperator Immediate(ConcurrentQueue<ServerRequest> requests, ServerReply reply) => new(async (request, _) =>
    {
        await Task.Yield();
        if (request is OpenSessionRequest)
        {
            return new SessionReply(new(7));
        }

        requests.Enqueue(request);
        return reply;
    });

    // Answers the requests in their order, when the test asks for it.
    private sealed class ScriptedOperator : IOperator
    {
        private readonly ConcurrentQueue<TaskCompletionSource<ServerReply>> _waiting = new();
        private int _asked;

        public string Name => "scripted";

        public string Region => "global";

        public int Waiting => _waiting.Count;

        public ServerRequest? LastRequest { get; private set; }

        public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default)
        {
            LastRequest = request;
            TaskCompletionSource<ServerReply> result = new();
            _waiting.Enqueue(result);
            Interlocked.Increment(ref _asked);
            return result.Task;
        }

        public void Answer(ServerReply reply)
        {
            Assert.True(_waiting.TryDequeue(out TaskCompletionSource<ServerReply>? asked));
            asked.SetResult(reply);
        }

        public Task AskedAsync(int count) => Wait.UntilAsync(() => Volatile.Read(ref _asked) >= count, $"request {count}");
    }
}
