using System.Text.Json;
using System.Text.Json.Serialization;
using BenchmarkDotNet.Attributes;
using RaftSim.DotNext;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Benchmarks;

/// <summary>
/// Compares a failed command with one that succeeds, on three servers in one process that sync every write. The time of a
/// failed command is also how long other commands wait, because each server loads its snapshot and replays its log.
/// </summary>
[MemoryDiagnoser(displayGenColumns: false)]
[Iterations(warmup: 2, measured: 10)]
public partial class FailedCommandBenchmarks : IAsyncDisposable
{
    private const int AccountsPerCommand = 1_000;
    private const int ConcurrentCommands = 100;

    // Half of the log that a snapshot is taken after. The servers replay that much on average.
    private const int SnapshotEntries = 20_000;
    private const int LogEntries = SnapshotEntries / 2;

    private DirectoryInfo _directory = null!;
    private LocalCluster _cluster = null!;
    private LocalServer _leader = null!;

    [Params("builtin", "dotnext")]
    public string Engine { get; set; } = "";

    [Params(100_000, 1_000_000)]
    public int Accounts { get; set; }

    [GlobalSetup]
    public async Task StartAsync()
    {
        _directory = Directory.CreateTempSubdirectory("raftsim-failed-");
        _cluster = new(new LocalClusterOptions
        {
            DataFolder = _directory.FullName, StateMachine = static _ => new Ledger(), Configure = Configure,
        });
        await _cluster.StartAsync();
        _leader = await _cluster.WaitForLeaderAsync();
        for (int first = 0; first < Accounts; first += AccountsPerCommand)
        {
            await ApplyAsync(new(first, AccountsPerCommand, 1));
        }

        for (int sent = Accounts / AccountsPerCommand; sent < SnapshotEntries + LogEntries; sent += ConcurrentCommands)
        {
            await Task.WhenAll(Enumerable.Range(0, ConcurrentCommands).Select(account => ApplyAsync(new(account, 1, 1))));
        }
    }

    [GlobalCleanup]
    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    // One call for each iteration, so that the log keeps its length.
    [IterationSetup]
    public void RequireServers()
    {
        if (!_cluster.Servers.All(static server => server.IsRunning))
        {
            throw new InvalidOperationException("a server has stopped");
        }
    }

    [Benchmark(Description = "a command that succeeds", Baseline = true)]
    public Task SucceedAsync() => ApplyAsync(new(0, 1, 1));

    [Benchmark(Description = "a failed command")]
    public async Task FailAsync()
    {
        ServerReply reply = await SendAsync(new(0, 1, decimal.MaxValue));
        if (reply is not ErrorReply { Reason: ReasonCode.CommandSkipped })
        {
            throw new InvalidOperationException($"the command has not failed alone: {reply}");
        }
    }

    private async Task ApplyAsync(Deposit deposit)
    {
        if (await SendAsync(deposit) is ErrorReply error)
        {
            throw new InvalidOperationException(error.Text);
        }
    }

    private Task<ServerReply> SendAsync(Deposit deposit) => _leader.RequestAsync(
        new ProposeRequest(JsonSerializer.SerializeToUtf8Bytes(deposit, LedgerJson.Default.Deposit)));

    private void Configure(RaftServerOptions options)
    {
        options.Engine = Engine == "dotnext" ? new DotNextEngine() : null;
        options.SnapshotEntries = SnapshotEntries;
        options.RequestTimeout = Duration.Seconds(60);

        // The garbage collector pauses all three servers.
        options.ElectionTimeout = Duration.Seconds(5);
    }

    private sealed record Deposit(int First, int Count, decimal Amount);

    private sealed class Ledger() : TypedStateMachine<Dictionary<string, decimal>, Deposit, int, int, int>(LedgerJson.Default, [])
    {
        protected override int Apply(Deposit command, in AppliedEntry entry)
        {
            for (int number = command.First; number < command.First + command.Count; number++)
            {
                string account = FormattableString.Invariant($"account-{number}");
                State[account] = State.GetValueOrDefault(account) + command.Amount;
            }

            return State.Count;
        }
    }

    [JsonSerializable(typeof(Dictionary<string, decimal>)), JsonSerializable(typeof(Deposit))]
    private sealed partial class LedgerJson : JsonSerializerContext;
}
