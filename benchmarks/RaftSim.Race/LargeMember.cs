using System.Globalization;
using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Runtime;

namespace RaftSim.Race;

/// <summary>
/// A process with one server whose state is in SQLite. It executes commands from standard input, and exits when that is closed or
/// the server stops.
/// </summary>
internal sealed class LargeMember(ServerHost server)
{
    /// <summary>The limit of the process's heap.</summary>
    public const long HeapBytes = 256 << 20;

    /// <summary>The number of clients whose writes are timed.</summary>
    public const int Clients = 4;

    private static readonly byte[] _write = KeyValueStore.Put(WriteRace.Key, WriteRace.Value);
    private static readonly TimeSpan _loadDuration = TimeSpan.FromSeconds(3);

    private readonly RaftClient _client = new(server);

    public static async Task RunAsync(string name, string peers, string directory, string engine)
    {
        if (GC.GetGCMemoryInfo().TotalAvailableMemoryBytes > HeapBytes)
        {
            throw new InvalidOperationException("the heap is not limited");
        }

        RaftServerOptions options = MemberProcess.OptionsOf(name, peers, directory);
        options.Engine = engine is "dotnext" ? new DotNextEngine() : null;
        using SqliteStore store = new();
        await using StreamWriter log = new(directory + ".log", append: true) { AutoFlush = true };
        await using ServerHost server = new(options, store);
        using IDisposable events = server.Subscribe(serverEvent => log.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"{TimeProvider.System.GetUtcNow():HH:mm:ss.fff} {name}: {serverEvent.Text}")));
        await server.StartAsync();
        await await Task.WhenAny(Task.Run(new LargeMember(server).ServeAsync), server.Completion);
    }

    /// <summary>Retries a request until it succeeds.</summary>
    public static async Task RetryAsync(Func<Task> request)
    {
        while (true)
        {
            try
            {
                await request();
                return;
            }
            catch (RaftRequestException)
            {
                await Task.Delay(10);
            }
        }
    }

    private async Task ServeAsync()
    {
        while (await Console.In.ReadLineAsync() is { } command)
        {
            Console.WriteLine(command.Split('\t') switch
            {
                ["leads"] => server.Status.Role == RaftRole.Leader ? "yes" : "no",
                ["join"] => await DoneAsync(Polling.UntilAsync(
                    () => Task.FromResult(server.Status.Cluster != default), "the server is not admitted")),
                ["catch up"] => await DoneAsync(CatchUpAsync()),
                ["write", string count, string isChanged] => await DoneAsync(RowsOf(count, isChanged).WriteAsync(_client)),
                ["check", string count, string isChanged] => await DoneAsync(RowsOf(count, isChanged).CheckAsync(_client)),
                ["save", string file] => await DoneAsync(SaveAsync(file)),
                ["restore", string file] => await DoneAsync(RestoreAsync(file)),
                ["load"] => (await Load.MeasureAsync(Clients, _loadDuration, WriteAsync)).ToString(),
                ["load and save", string file] =>
                    (await Load.MeasureAsync(Clients, Task.Run(() => SaveAsync(file)), WriteAsync)).ToString(),
                _ => throw new InvalidOperationException($"unknown command: {command}"),
            });
        }
    }

    private static Rows RowsOf(string count, string isChanged) =>
        new(int.Parse(count, CultureInfo.InvariantCulture), bool.Parse(isChanged));

    private static async Task<string> DoneAsync(Task work)
    {
        await work;
        return "done";
    }

    private Task WriteAsync() => RetryAsync(() => _client.ApplyAsync(_write));

    // Completes when a new write has been committed through this server, and applied by it.
    private Task CatchUpAsync() =>
        RetryAsync(async () => await _client.WaitForIndexAsync((await _client.ApplyWithIndexAsync(_write)).Index));

    private async Task SaveAsync(string file)
    {
        await using FileStream archive = File.Create(file);
        await _client.SaveAsync(archive);
        archive.Flush(flushToDisk: true);
    }

    private async Task RestoreAsync(string file)
    {
        await using FileStream archive = File.OpenRead(file);
        await _client.RestoreAsync(archive);
    }
}
