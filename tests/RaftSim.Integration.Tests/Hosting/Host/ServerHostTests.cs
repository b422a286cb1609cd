using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>
/// Tests the host of a single server: every caller gets a correct response, and a fault stops the server at once.
/// </summary>
public sealed class ServerHostTests
{
    [Fact]
    public async Task Without_a_state_machine_commands_have_an_empty_result()
    {
        await using ServerHost server = await TestBed.StartSingleAsync();

        ServerReply reply = await server.RequestAsync(new ProposeRequest(new byte[] { 1 })).DefaultTimeout();

        Assert.True(Assert.IsType<CommandReply>(reply).Result.IsEmpty);
    }

    [Fact]
    public async Task Every_one_of_many_callers_gets_its_own_answer()
    {
        await using ServerHost server = await TestBed.StartSingleAsync(new SumMachine());

        ServerReply[] replies = await Task.WhenAll(Enumerable.Range(0, 500)
            .Select(_ => server.RequestAsync(SumMachine.Add(1)))).DefaultTimeout();

        Assert.Equal(Enumerable.Range(1, 500).Select(n => (long)n), replies.Select(SumMachine.SumOf).Order());
    }

    // When a server stops, a read that waits for a leader is reported as refused, because it did nothing. A write
    // is reported with an unknown outcome, because it may have been applied.
    [Fact]
    public async Task Stopping_answers_all_waiting_callers_with_the_known_outcome()
    {
        await using ServerHost server = await TestBed.StartSingleAsync(configure: WithAnAbsentPeer);
        Task<ServerReply> read = server.RequestAsync(new GetAutopilotHealthRequest());
        Task<ServerReply> write = server.RequestAsync(new ProposeRequest(new byte[] { 1 }));

        await server.StopAsync().DefaultTimeout();

        Assert.Equal(ServerErrorKind.Refused, Assert.IsType<ErrorReply>(await read.DefaultTimeout()).Kind);
        Assert.Equal(ServerErrorKind.OutcomeUnknown, Assert.IsType<ErrorReply>(await write.DefaultTimeout()).Kind);
        await server.Completion.DefaultTimeout();
    }

    [Fact]
    public async Task Before_the_start_and_after_the_stop_requests_are_refused()
    {
        await using ServerHost server = TestBed.Single();
        ServerReply before = await server.RequestAsync(new GetAutopilotHealthRequest());
        await server.StartAsync().DefaultTimeout();
        await server.StopAsync().DefaultTimeout();
        ServerReply after = await server.RequestAsync(new GetAutopilotHealthRequest());

        Assert.Equal("s1 is not running", Assert.IsType<ErrorReply>(before).Text);
        Assert.Equal("the server is shutting down", Assert.IsType<ErrorReply>(after).Text);
    }

    [Fact]
    public async Task A_cancelled_call_leaks_nothing()
    {
        using MetricRecorder metrics = new("gives-up");
        await using ServerHost server = await TestBed.StartSingleAsync(configure: WithAnAbsentPeer);
        using CancellationTokenSource caller = new();
        Task<ServerReply> waiting = server.RequestAsync(new ProposeRequest(new byte[] { 1 }), caller.Token);
        Assert.Equal(1, Waiting());

        await caller.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.DefaultTimeout());
        Assert.Equal(0, Waiting());

        double Waiting() => Assert.Single(metrics.Collect(), static one => one.Name is "raftsim.requests.waiting").Value;
    }

    [Fact]
    public async Task A_call_ends_with_its_answer_or_its_cancellation()
    {
        await using ServerHost server = await TestBed.StartSingleAsync(new SumMachine());
        for (int round = 0; round < 50; round++)
        {
            using CancellationTokenSource caller = new();
            Task<ServerReply>[] calls =
                [.. Enumerable.Range(0, 200).Select(_ => server.RequestAsync(SumMachine.Add(1), caller.Token))];
            Assert.IsType<CommandReply>(await calls[0].DefaultTimeout());
            await caller.CancelAsync();

            foreach (Task<ServerReply> call in NonEmpty(calls))
            {
                Exception? thrown = await Record.ExceptionAsync(() => call.DefaultTimeout());
                Assert.True(thrown is null || (thrown as OperationCanceledException)?.CancellationToken == caller.Token);
            }

            Assert.True(server.RequestAsync(SumMachine.Add(1), caller.Token).IsCanceled);
        }

        Assert.IsType<CommandReply>(await server.RequestAsync(SumMachine.Add(1)).DefaultTimeout());
    }

    // A token that lives as long as the program does not keep the requests that were made with it.
    [Fact]
    public async Task A_cancellation_token_does_not_retain_an_answered_request()
    {
        using CancellationTokenSource program = new();
        await using ServerHost server = await TestBed.StartSingleAsync();
        List<WeakReference> asked = [];
        for (int i = 0; i < 100; i++)
        {
            ServerRequest request = new GetRaftConfigurationRequest(true);
            asked.Add(new(request));
            await server.RequestAsync(request, program.Token).DefaultTimeout();
        }

        GC.Collect();

        // Buffers and stacks may still refer to the last ones.
        Assert.InRange(asked.Count(static request => request.IsAlive), 0, 10);
    }

    // Without snapshots, nothing can undo a failed command, so the server stops at once and reports the reason.
    [Fact]
    public async Task A_state_machine_that_fails_stops_the_server_and_leaves_the_outcome_unknown()
    {
        await using ServerHost server = await TestBed.StartSingleAsync(new SumMachine(failsAt: 13) { HasNoSnapshots = true });

        ServerReply reply = await server.RequestAsync(SumMachine.Add(13)).DefaultTimeout();

        Assert.Equal(ServerErrorKind.OutcomeUnknown, Assert.IsType<ErrorReply>(reply).Kind);
        ServerFailedException failure = await Assert.ThrowsAsync<ServerFailedException>(
            () => server.Completion.DefaultTimeout());
        Assert.Matches(
            "^the state machine failed at index [0-9]+: cannot add 13; the command is not skipped automatically, because "
                + "SumMachine does not support snapshots; for the steps, run raftsim help poison-command; if no "
                + "server has applied it, skip the command by starting each server that stops "
                + "with the setting SkipCommands=[0-9]+-[0-9a-f]{8}$",
            failure.Message);
    }

    [Fact]
    public async Task A_state_machine_that_hangs_does_not_hold_up_the_end()
    {
        using Gate apply = new();
        StubStateMachine machine = new() { OnApply = (_, _) => apply.Pass() };
        await using ServerHost server = await TestBed.StartSingleAsync(machine, options =>
        {
            options.RpcHoldTimeout = Duration.Milliseconds(100);
            options.RequestTimeout = Duration.Milliseconds(200);
        });
        Assert.IsType<ErrorReply>(await server.RequestAsync(new ProposeRequest(default)).DefaultTimeout());

        await server.StopAsync().DefaultTimeout();

        Assert.Equal(0, apply.Passed);
    }

    // A state machine that calls its own server gets an error at once, because it would otherwise wait for itself.
    [Fact]
    public async Task A_state_machine_that_calls_its_own_server_is_rejected()
    {
        ServerHost? self = null;
        ServerReply? reply = null;
        await using ServerHost server = self = TestBed.Single(new StubStateMachine
        {
            OnApply = (_, _) => reply = self!.RequestAsync(new ProposeRequest(new byte[] { 2 })).GetAwaiter().GetResult(),
        });
        await server.StartAsync().DefaultTimeout();

        await server.RequestAsync(new ProposeRequest(new byte[] { 1 })).DefaultTimeout();

        ErrorReply error = Assert.IsType<ErrorReply>(reply);
        Assert.Equal((ServerErrorKind.Refused, ReasonCode.CalledFromStateMachine), (error.Kind, error.Reason));
        Assert.Equal("the state machine of s1 must not call its own server", error.Text);
    }

    [Fact]
    public async Task A_server_is_found_by_every_spelling_of_its_address()
    {
        await using ServerHost server =
            await TestBed.StartSingleAsync(configure: options => options.Address = new ServerAddress("VM:4647"));

        ServerReply reply = await server.RequestAsync(new TransferLeadershipRequest(null, "vm:4647")).DefaultTimeout();

        TransferLeadershipReply transfer = Assert.IsType<TransferLeadershipReply>(reply);
        Assert.Equal(transfer.From, transfer.To);
    }

    [Fact]
    public async Task An_observer_sees_a_status_as_new_as_the_event()
    {
        await using ServerHost server = TestBed.Single();
        TaskCompletionSource<ServerStatus> leads = new();
        using IDisposable subscription = server.Subscribe(raised =>
        {
            if (raised.Code.Action == EventAction.Lead)
            {
                leads.TrySetResult(server.Status);
            }
        });

        await server.StartAsync().DefaultTimeout();

        ServerStatus status = await leads.Task.DefaultTimeout();
        Assert.Equal(RaftRole.Leader, status.Role);
        Assert.Equal(status.Id, status.Leader);
    }

    [Theory]
    [InlineData("no name", "Name \"no name\": must be letters, digits, '-', '_' and '.', not empty")]
    [InlineData("", "Name \"\": must be letters, digits, '-', '_' and '.', not empty")]
    [InlineData(null, "Name null: must be letters, digits, '-', '_' and '.', not empty")]
    public async Task Wrong_settings_fail_the_start_in_one_line(string? name, string line)
    {
        await using ServerHost server = TestBed.Single(configure: options => options.Name = name!);

        ServerFailedException failure = await Assert.ThrowsAsync<ServerFailedException>(() => server.StartAsync());

        Assert.Equal(line, failure.Message);
        await Assert.ThrowsAsync<ServerFailedException>(() => server.Completion.DefaultTimeout());
    }

    // A host can only be started once, because it represents a single run of a server.
    [Fact]
    public async Task A_host_starts_once()
    {
        await using ServerHost server = await TestBed.StartSingleAsync();
        await server.StopAsync().DefaultTimeout();

        await Assert.ThrowsAsync<InvalidOperationException>(() => server.StartAsync());
    }

    // Adds an absent peer. Half of the servers are then missing, so there is no leader.
    private static void WithAnAbsentPeer(RaftServerOptions options)
    {
        options.Name = "gives-up";
        options.RpcHoldTimeout = Duration.Seconds(600);
        options.RequestTimeout = Duration.Seconds(600);
        options.Peers.Add(new ListedPeer("gives-up", options.Address));
        options.Peers.Add(new ListedPeer("absent", new ServerAddress("absent:1")));
    }
}
