using System.Buffers;
using System.Net;
using System.Net.Sockets;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Services;

/// <summary>Code that the simulator cannot run fails its test, with the seed and the method.</summary>
public sealed class EscapeTests
{
    private static readonly FaultSchedule _schedule = new(3, seed: 77, [FaultStep.Command("add"), FaultStep.Command("add")]);

    [Fact]
    public Task A_real_timer() => AssertFailsAsync(
        "client 1 has escaped the simulation: it starts a real timer, where EscapeTests.A_real_timer calls Task.Delay. Pass the",
        static _ => Task.Delay(TimeSpan.FromHours(1)));

    [Fact]
    public Task The_timeout_of_an_HttpClient() => AssertFailsAsync("Timeout to Timeout.InfiniteTimeSpan", static async _ =>
    {
        using HttpClient http = new(new FakeHandler());
        await http.GetAsync(new Uri("http://fake.invalid"));
    });

    [Fact]
    public Task A_socket() => AssertFailsAsync("it uses the real network, where EscapeTests.A_socket calls ", static async _ =>
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        using TcpClient client = new();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
    });

    [Fact]
    public Task A_file() => AssertFailsAsync(
        OperatingSystem.IsWindows() ? "has escaped the simulation" : "it uses a real file, in EscapeTests.A_file",
        static async _ => await File.ReadAllBytesAsync(typeof(EscapeTests).Assembly.Location));

    [Fact]
    public Task A_thread() => AssertFailsAsync("it continues on another thread", static _ =>
    {
        Thread thread = new(static () => { });
        thread.Start();
        thread.Join();
        return Task.CompletedTask;
    });

    [Fact]
    public Task A_task_that_two_clients_share()
    {
        TaskCompletionSource shared = new();
        return AssertFailsAsync(
            "client 1 has escaped the simulation: it is resumed by client 2",
            async client => await (client.Number == 1 ? shared.Task : Task.Run(shared.SetResult)));
    }

    [Fact]
    [Extended]
    public Task A_blocking_wait() => AssertFailsAsync(
        "client 1 blocks its thread instead of awaiting, where EscapeTests.A_blocking_wait calls ",
        static client => Task.FromResult(client.Raft.QueryAsync(default).Result));

    [Fact]
    public async Task An_Apply_that_never_returns()
    {
        FaultTest<EndlessMachine> test = new(static () => new()) { HangSeconds = 2 };

        Exception failure = await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(_schedule));

        Assert.Matches(
            "(?s)at the command \"add\", has not returned within 2 s, in EndlessMachine.Apply.*seed: 77", failure.Message);
    }

    // A stack overflow prints this stack.
    [Fact]
    public void The_seed_is_on_the_stack_of_Apply()
    {
        List<string> stacks = [];
        SimWorld world = new(seed: 4711, servers: 1, new() { StateMachine = () => new StackMachine { Stacks = stacks } });
        world.RunUntil(() => world.Leader is not null, Duration.Seconds(10));
        world.Propose(0, "add"u8.ToArray());

        world.RunFor(Duration.Seconds(1));

        Assert.Contains("RaftSim_simulates_seed_4711", stacks[0], StringComparison.Ordinal);
    }

    private static async Task AssertFailsAsync(string message, Func<FaultClient, Task> code)
    {
        FaultTest<StackMachine> test = new(static () => new())
        {
            Client = async (client, _) =>
            {
                await code(client);
                return "";
            },
        };

        Exception failure = await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(_schedule));

        Assert.True(failure.Message.Contains(message, StringComparison.Ordinal), failure.Message);
        Assert.Contains("seed: 77", failure.Message, StringComparison.Ordinal);
    }

    private sealed class FakeHandler : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage());
    }

    private class StackMachine : SimpleStateMachine
    {
        public List<string>? Stacks { get; init; }

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => Stacks?.Add(Environment.StackTrace);

        protected override void Save(IBufferWriter<byte> state) => state.Write([]);

        protected override void Load(ReadOnlyMemory<byte> state) => Assert.True(state.IsEmpty);
    }

    private sealed class EndlessMachine : StackMachine
    {
        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            while (entry.Index > LogIndex.Zero)
            {
                // Nothing changes the condition.
            }
        }
    }
}
