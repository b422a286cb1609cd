using System.Text;
using System.Text.Json.Serialization;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that an exception in Apply fails only its command on real servers.</summary>
public sealed partial class FailedCommandTests
{
    // The first failure is the first command of a state machine that was added later. The commands overlap, and there are more
    // than a server remembers. The skips then hold after a restart, and on a new server.
    [Theory]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.DotNext, false)]
    [InlineData(Engines.DotNext, true)]
    public async Task Overflowing_transfers_leave_the_balances_exact(string engine, bool isAddedLater)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            directory: directory.Path, stateMachine: _ => new Ledger(isAddedLater),
            configure: static options => options.LogMemoryBytes = 8 << 10, engine: engine);
        await using ClientSession session = await ClientSession.OpenAsync(cluster.Servers).DefaultTimeout();
        await OverflowAsync();
        for (int round = 0; round < 20; round++)
        {
            await Task.WhenAll(Enumerable.Range(0, 4).SelectMany(_ => (Task[])[OverflowAsync(), TransferAsync(1)]));
        }

        await RequireBalancesAsync();
        await Task.WhenAll(cluster.Servers.Select(static server => server.KillAsync())).DefaultTimeout();
        await Task.WhenAll(cluster.Servers.Select(static server => server.StartAsync())).DefaultTimeout();
        await cluster.WaitForLeaderAsync().DefaultTimeout();
        await cluster.AddServerAsync().DefaultTimeout();
        await OverflowAsync();
        await RequireBalancesAsync();

        Task<decimal> TransferAsync(decimal amount) =>
            session.ApplyAsync<decimal, decimal>(amount, LedgerJson.Default).DefaultTimeout();

        async Task OverflowAsync()
        {
            RaftRequestException refusal = await Assert.ThrowsAsync<RaftRequestException>(() => TransferAsync(decimal.MaxValue));
            Assert.Equal(RaftRequestError.Refused, refusal.Error);
            Assert.Contains("System.OverflowException", refusal.Message, StringComparison.Ordinal);
        }

        async Task RequireBalancesAsync()
        {
            foreach (LocalServer server in cluster.Servers)
            {
                QueryReply reply = await TestBed.ReplyAsync<QueryReply>(server, new QueryRequest("0"u8.ToArray()));
                Assert.Equal("[920,81]"u8.ToArray(), reply.Result.ToArray());
            }
        }
    }

    // The leader and one follower are no majority of four, so that follower stops with a command that it has not reached.
    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task After_a_graceful_stop_a_server_agrees_to_skip_a_command_in_its_log(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            servers: 4, directory: directory.Path, stateMachine: static _ => new SumMachine(failsAt: 13),
            configure: TestBed.KeepLeader, engine: engine);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        await TestBed.ReplyAsync<CommandReply>(leader, SumMachine.Add(1));
        await cluster.StabilizeAsync();
        (LocalServer stopped, LocalServer[] paused) = (others[0], others[1..]);
        await Task.WhenAll(paused.Select(static server => server.PauseAsync())).DefaultTimeout();
        LogIndex before = leader.Status.LastIndex;
        Task<ServerReply> failing = leader.RequestAsync(SumMachine.Add(13));
        await Wait.UntilAsync(() => stopped.Status.LastIndex > before);

        await stopped.StopAsync().DefaultTimeout();
        await stopped.StartAsync().DefaultTimeout();
        Assert.Equal(before.Next, stopped.Status.LastIndex);
        Array.ForEach(paused, static server => server.Resume());

        await Task.WhenAny(failing, cluster.Completion).Unwrap().DefaultTimeout();
        RequireSkip(await failing);
        long[] sums = await Task.WhenAll(cluster.Servers.Select(static server => TestBed.SumAsync(server)));
        Assert.Equal([1, 1, 1, 1], sums);

        static void RequireSkip(ServerReply reply) =>
            Assert.Equal(ReasonCode.CommandSkipped, Assert.IsType<ErrorReply>(reply).Reason);
    }

    // Each command waits in memory. The limit on their number is far away.
    [Fact]
    public async Task DotNext_accepts_only_a_window_of_commands_while_the_cluster_waits()
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            directory: directory.Path, stateMachine: static _ => new Ledger(isAddedLater: false),
            configure: static options =>
            {
                options.LogMemoryBytes = 8 << 10;
                TestBed.KeepDeadServers(options);
                TestBed.NoRequestTimeout(options);
            },
            engine: Engines.DotNext);
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        LocalServer missing = cluster.Servers.First(server => server != leader);
        await TransferAsync("1").DefaultTimeout();
        await missing.KillAsync().DefaultTimeout();
        List<Task<ServerReply>> waiting = [TransferAsync("79228162514264337593543950335")];
        await Wait.UntilAsync(() =>
        {
            waiting.Add(TransferAsync(new string(' ', 500) + "1"));
            return waiting.Exists(static reply => reply.IsCompleted);
        });

        ErrorReply busy = Assert.IsType<ErrorReply>(await waiting.First(static reply => reply.IsCompleted));
        Assert.Equal(ServerErrorKind.Busy, busy.Kind);
        Assert.Contains("until all servers agree to skip the command", busy.Text, StringComparison.Ordinal);
        Assert.InRange(waiting.Count, 2, 500);
        await missing.StartAsync().DefaultTimeout();
        await Task.WhenAll(waiting).DefaultTimeout();
        Assert.IsType<CommandReply>(await TransferAsync("1").DefaultTimeout());

        Task<ServerReply> TransferAsync(string amount) => leader.RequestAsync(new ProposeRequest(Encoding.UTF8.GetBytes(amount)));
    }

    [Fact]
    public async Task A_state_on_disk_is_refused_by_name()
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster =
            await TestBed.StartAsync(servers: 1, directory: directory.Path, stateMachine: static _ => new FileSum());

        await cluster.Servers[0].RequestAsync(new ProposeRequest(new byte[1])).DefaultTimeout();

        Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => cluster.Completion.DefaultTimeout());
        Assert.Contains(
            "not skipped automatically, because the changes of an IDiskStateMachine cannot be undone", failure.Message,
            StringComparison.Ordinal);
    }

    // The first account is debited before the credit overflows.
    private sealed class Ledger(bool isAddedLater)
        : TypedStateMachine<decimal[], decimal, decimal, int, decimal[]>(LedgerJson.Default, [1_000, 1])
    {
        public override bool IsAddedLater => isAddedLater;

        public override int CodeVersion => 1;

        protected override decimal Apply(decimal command, in AppliedEntry entry)
        {
            State[0] -= command;
            return State[1] += command;
        }

        protected override decimal[] Query(int query) => State;
    }

    [JsonSerializable(typeof(decimal[])), JsonSerializable(typeof(int))]
    private sealed partial class LedgerJson : JsonSerializerContext;
}
