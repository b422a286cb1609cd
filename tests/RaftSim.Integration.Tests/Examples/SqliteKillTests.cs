using System.Buffers;
using System.Text;
using RaftSim.Grpc;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Examples;

/// <summary>Tests the SQLite example in real processes that are killed.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class SqliteKillTests : IAsyncLifetime, IDisposable
{
    private const int Servers = 3;
    private const int Callers = 8;

    private readonly TempDirectory _directory = new();
    private readonly int[] _raftPorts = ChildServer.FreePorts(Servers);
    private readonly int[] _grpcPorts = ChildServer.FreePorts(Servers);
    private readonly ChildServer?[] _processes = new ChildServer?[Servers];
    private RemoteServer[] _remotes = [];
    private int _responses;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (IAsyncDisposable part in _remotes.Concat(_processes.OfType<IAsyncDisposable>()))
        {
            await part.DisposeAsync();
        }
    }

    public void Dispose() => _directory.Dispose();

    // SIGKILL under load, of all servers at once and of single ones, neither loses nor repeats a command. Every answer
    // counts the writes of its key, so each caller must see 1, 2, 3 and so on, and every server must end with the last value.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task No_command_is_lost_or_repeated(string engine)
    {
        int[] all = [.. Enumerable.Range(0, Servers)];
        ServerHost.InitCluster(Path.Combine(_directory.Path, "s0"));
        await RestartAsync(engine, all);
        _remotes = [.. _grpcPorts.Select(static port => new RemoteServer($"http://127.0.0.1:{port}"))];
        using CancellationTokenSource stop = new();
        Task<int>[] callers = [.. Enumerable.Range(0, Callers).Select(caller => CallAsync(caller, stop.Token))];
        Prng random = new(1);
        for (int kill = 0; kill < Repeats.Of(2, 60); kill++)
        {
            await WaitForResponsesAsync(callers, 150 + (int)random.Below(150));
            await RestartAsync(engine, kill % 4 == 1 ? all : [(int)random.Below(Servers)]);
        }

        await WaitForResponsesAsync(callers, 100);
        await stop.CancelAsync();
        int[] counts = await Task.WhenAll(callers).DefaultTimeout();

        await using ClientSession session = await ClientSession.OpenAsync(_remotes);
        CommandReply last = await session.ApplyWithIndexAsync(SqliteProcess.Put("end"u8, []));
        foreach (RaftClient raft in _remotes.Select(static remote => new RaftClient(remote)))
        {
            await raft.WaitForIndexAsync(last.Index).DefaultTimeout();
            for (int caller = 0; caller < Callers; caller++)
            {
                Assert.Equal(Value(counts[caller]), (await raft.QueryStaleAsync(Key(caller))).ToArray());
            }
        }

        // A follower that had applied a command twice would have the right values, but a higher count.
        for (int server = 0; server < Servers; server++)
        {
            await _processes[server]!.KillAsync();
            using SqliteStore store = new();
            store.Open(Path.Combine(_directory.Path, $"s{server}", "state"));
            AssertEach(Enumerable.Range(0, Callers), caller => RequireCountOfValue(store, caller));
        }
    }

    private static byte[] Key(int caller) => [(byte)caller];

    private static byte[] Value(int count) => Encoding.UTF8.GetBytes($"{count}".PadRight(2_000));

    private static void RequireCountOfValue(SqliteStore store, int caller)
    {
        ArrayBufferWriter<byte> value = new(), next = new();
        store.Query(Key(caller), value);
        store.Apply(new AppliedEntry { Payload = SqliteProcess.Put(Key(caller), []) }, next);
        Assert.Equal(Value(int.Parse(next.WrittenSpan, provider: null) - 1), value.WrittenSpan.ToArray());
    }

    // Returns the number of acknowledged commands.
    private async Task<int> CallAsync(int caller, CancellationToken stop)
    {
        await using ClientSession session = await ClientSession.OpenAsync(_remotes, null, CancellationToken.None);
        int count = 0;
        while (!stop.IsCancellationRequested)
        {
            byte[] command = SqliteProcess.Put(Key(caller), Value(++count));
            ReadOnlyMemory<byte> result = await session.ApplyAsync(command, CancellationToken.None);
            Assert.Equal($"{count}", Encoding.UTF8.GetString(result.Span));
            Interlocked.Increment(ref _responses);
        }

        return count;
    }

    // Counts from now on, so that the cluster is under load when this returns. A caller that has failed fails the test.
    private async Task WaitForResponsesAsync(Task<int>[] callers, int count)
    {
        int target = Volatile.Read(ref _responses) + count;
        await Wait.UntilAsync(() => Volatile.Read(ref _responses) >= target || callers.Any(static one => one.IsCompleted));
        await Task.WhenAll(callers.Where(static one => one.IsCompleted));
    }

    private async Task RestartAsync(string engine, int[] servers)
    {
        await Task.WhenAll(servers.Select(server => _processes[server]?.DisposeAsync().AsTask() ?? Task.CompletedTask));
        foreach (int server in servers)
        {
            _processes[server] = SqliteProcess.Start(_directory.Path, engine, server, _grpcPorts[server], _raftPorts);
        }

        await Task.WhenAll(servers.Select(server => _processes[server]!.Out.WaitForAsync(SqliteProcess.Ready)));
    }
}
