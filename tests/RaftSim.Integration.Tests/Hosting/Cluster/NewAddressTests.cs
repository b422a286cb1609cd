using System.Threading.Channels;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>
/// Tests servers that return at new addresses with their data, and copies of data directories that run alongside their
/// originals.
/// </summary>
public sealed class NewAddressTests : IAsyncLifetime, IDisposable
{
    private const int SnapshotEntries = 20;

    private readonly TempDirectory _directory = new();
    private readonly LoopbackHub _hub = new();
    private readonly Channel<bool> _events = Channel.CreateUnbounded<bool>();
    private readonly List<ServerHost> _hosts = [];
    private readonly List<(string Address, ServerEvent Event)> _raised = [];
    private string _engine = Engines.Builtin;
    private Action<RaftServerOptions>? _configure;

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_cluster_continues_when_all_its_servers_have_new_addresses(string engine)
    {
        _engine = engine;
        string[] old = ["a:1", "b:1", "c:1"];
        await WriteAsync(StartAll(old), 1);
        await StopAllAsync();

        string[] moved = ["a:2", "b:2", "c:2"];
        ServerHost[] servers = StartAll(moved);
        await WriteAsync(servers, 2);
        await UntilAsync(async () => (await AddressesAsync(servers[0])).SequenceEqual(moved));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_cluster_that_has_moved_can_replace_a_server_and_move_again(string engine)
    {
        _engine = engine;
        await WriteAsync(StartAll(["a:1", "b:1", "c:1"]), 1);
        await StopAllAsync();
        string[] moved = ["a:2", "c:1", "b:1"];
        ServerHost[] servers = StartAll(moved);
        await UntilAsync(async () => (await AddressesAsync(servers[0])).SequenceEqual(moved));
        for (int i = 0; i < SnapshotEntries * 2; i++)
        {
            await UntilAsync(async () => await servers[0].RequestAsync(SumMachine.Add(0)) is CommandReply);
        }

        await StopAllAsync();
        Directory.Delete(Path.Combine(_directory.Path, "c"), recursive: true);
        servers = StartAll(moved);
        await WriteAsync(servers, 2);
        await UntilAsync(async () =>
            await servers[2].RequestAsync(new TransferLeadershipRequest(servers[2].Status.Id.Value, null))
                is TransferLeadershipReply);
        await WriteAsync(servers, 3);

        await StopAllAsync();
        string[] again = ["a:3", "b:3", "c:3"];
        servers = StartAll(again);
        await WriteAsync(servers, 4);
        await UntilAsync(async () => (await AddressesAsync(servers[0])).Order().SequenceEqual(again));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_cluster_continues_when_its_servers_have_swapped_addresses(string engine)
    {
        _engine = engine;
        string[] old = ["a:1", "b:1", "c:1"];
        await WriteAsync(StartAll(old), 1);
        await StopAllAsync();

        string[] moved = ["b:1", "a:1", "c:1"];
        ServerHost[] servers = StartAll(moved);
        await WriteAsync(servers, 2);
        await UntilAsync(async () => (await AddressesAsync(servers[0])).Order().SequenceEqual(old));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_single_server_corrects_its_own_address(string engine)
    {
        _engine = engine;
        await WriteAsync(StartAll(["a:1"]), 1);
        await StopAllAsync();
        ServerHost[] servers = StartAll(["a:2"]);
        await WriteAsync(servers, 2);
        await UntilAsync(async () => (await AddressesAsync(servers[0])).SequenceEqual(["a:2"]));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_that_returns_at_an_unlisted_address_votes_again(string engine)
    {
        _engine = engine;
        string[] old = ["a:1", "b:1", "c:1"];
        ServerHost[] servers = StartAll(old);
        await WriteAsync(servers, 1);
        await servers[2].StopAsync().DefaultTimeout();
        servers[2] = Start("c", "c:2", ["a:1", "b:1", "c:2"]);
        await UntilAsync(async () => (await VotersAsync(servers[0])).Order().SequenceEqual(["a:1", "b:1", "c:2"]));
        await UntilAsync(async () =>
            await servers[2].RequestAsync(new TransferLeadershipRequest(null, "c:2")) is TransferLeadershipReply);
        await WriteAsync([servers[2]], 2);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_copy_beside_its_original_is_rejected_on_both_sides(string engine)
    {
        _engine = engine;
        _configure = TestBed.KeepDeadServers;
        string[] old = ["a:1", "b:1", "c:1"];
        ServerHost[] servers = StartAll(old);
        await WriteAsync(servers, 1);
        await servers[2].StopAsync().DefaultTimeout();
        _directory.Copy("c", "copy");
        servers[2] = Start("c", "c:1", old);

        // A copy that comes before its original cannot be distinguished from a server that has moved.
        await UntilAsync(async () => await servers[2].RequestAsync(SumMachine.Add(0)) is CommandReply);
        Start("copy", "copy:1", ["a:1", "b:1", "copy:1"]);
        await UntilAsync(() => Task.FromResult(HasReportedCopy("c:1") && HasReportedCopy("copy:1")));
        await WriteAsync(servers, 2);
        Assert.Equal(old, await VotersAsync(servers[0]));

        bool HasReportedCopy(string address) => RaisedAt(address).Any(raised =>
            raised.Code.Reason == ReasonCode.CopiedFolder && raised.Text.Contains("c:1") && raised.Text.Contains("copy:1"));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (ServerHost host in _hosts)
        {
            await host.DisposeAsync();
        }
    }

    public void Dispose() => _directory.Dispose();

    private ServerHost[] StartAll(string[] addresses) =>
        [.. addresses.Select((address, i) => Start($"{(char)('a' + i)}", address, addresses))];

    private ServerHost Start(string directory, string at, string[] listed)
    {
        ServerAddress address = new(at);
        RaftServerOptions options = new()
        {
            Name = directory,
            Address = address,
            Engine = Engines.Of(_engine),
            SnapshotEntries = SnapshotEntries,
            TrailingEntries = 2,
            DataFolder = Path.Combine(_directory.Path, directory),
            Transport = received => _hub.Connect(address, received),
        };
        TestBed.Configure(options);
        _configure?.Invoke(options);
        foreach (string peer in listed)
        {
            options.Peers.Add(new ListedPeer("", new ServerAddress(peer)));
        }

        ServerHost host = new(options, new SumMachine());
        host.Subscribe(raised =>
        {
            lock (_raised)
            {
                _raised.Add((at, raised));
            }

            _events.Writer.TryWrite(true);
        });
        _hosts.Add(host);
        _ = host.StartAsync();
        return host;
    }

    private async Task StopAllAsync()
    {
        await Task.WhenAll(_hosts.Select(host => host.StopAsync())).DefaultTimeout();
        _hosts.Clear();
    }

    // Adds 1 to the sum through the last server. The sum before that shows whether all earlier writes still exist.
    private async Task WriteAsync(ServerHost[] servers, int times)
    {
        foreach (ServerHost server in servers)
        {
            await UntilAsync(async () => await server.RequestAsync(SumMachine.Add(0)) is CommandReply);
        }

        long before = SumMachine.SumOf(await servers[0].RequestAsync(SumMachine.Add(0)).DefaultTimeout());
        Assert.Equal(times - 1, before);
        CommandReply written =
            Assert.IsType<CommandReply>(await servers[^1].RequestAsync(SumMachine.Add(1)).DefaultTimeout());
        Assert.Equal(times, SumMachine.SumOf(written));

        // A follower forwards writes even while its log is empty. If it moved then, it would be removed and added again.
        foreach (ServerHost server in servers)
        {
            await UntilAsync(async () => await server.RequestAsync(new GetAgentRequest()) is AgentReply agent
                && agent.Status.DurableIndex >= written.Index);
        }
    }

    private static Task<IEnumerable<string>> AddressesAsync(ServerHost server) => ServersAsync(server, votersOnly: false);

    private static Task<IEnumerable<string>> VotersAsync(ServerHost server) => ServersAsync(server, votersOnly: true);

    private static async Task<IEnumerable<string>> ServersAsync(ServerHost server, bool votersOnly) =>
        await server.RequestAsync(new GetRaftConfigurationRequest(Stale: false)) is RaftConfigurationReply reply
            ? reply.Servers.Where(one => !votersOnly || one.Suffrage == Suffrage.Voter).Select(one => one.Address.Value)
            : [];

    private ServerEvent[] RaisedAt(string address)
    {
        lock (_raised)
        {
            return [.. _raised.Where(raised => raised.Address == address).Select(raised => raised.Event)];
        }
    }

    private async Task UntilAsync(Func<Task<bool>> look)
    {
        using CancellationTokenSource timeout = new(Wait.Timeout);
        await using Timer states = new(_ => _events.Writer.TryWrite(true), null, TestBed.StateInterval, TestBed.StateInterval);
        while (!await look())
        {
            await _events.Reader.ReadAsync(timeout.Token);
        }
    }
}
