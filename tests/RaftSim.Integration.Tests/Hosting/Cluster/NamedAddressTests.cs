using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Servers behind host names: names with several records, and names in other spellings.</summary>
public sealed class NamedAddressTests
{
    private static int _networks;

    [TheoryOn(Systems.Linux)]
    [ClassData(typeof(Engines))]
    public async Task A_join_tries_every_record_of_a_name(string engine)
    {
        await using ManualCluster servers = new() { Engine = engine };
        IPAddress[] records = NextRecords();
        ServerHost member = await servers.StartAsync("s1", null, options => options.Bind = new(records[2], 0));
        int port = IPEndPoint.Parse(member.Address.Value).Port;
        await servers.StartAsync("s2", null, options =>
        {
            options.Bind = new(records[1], port);
            options.WaitToJoin = true;
        });
        ServerHost joiner = await servers.StartAsync("s3", null, options =>
        {
            options.Bind = new(records[0], port);
            options.Join.Add(new($"servers.example:{port}"));
            options.Tcp = tcp => tcp with { Resolve = _ => Task.FromResult(records) };
        });
        await new[] { member, joiner }.StabilizeAsync();
    }

    // As with a Kubernetes service. A member without a leader announces itself to its join address again.
    [TheoryOn(Systems.Linux)]
    [ClassData(typeof(Engines))]
    public async Task A_join_address_that_is_an_alias_causes_no_warning(string engine)
    {
        ListeningLogger log = new();
        using LoggerFactory loggers = new([log.AsProvider()]);
        await using ManualCluster servers = new() { Engine = engine, Loggers = loggers };
        ServerHost first = await servers.StartAsync("s1", null, TestBed.KeepDeadServers);
        IPEndPoint target = IPEndPoint.Parse(first.Address.Value);
        int lookups = 0;
        ServerHost second = await servers.StartAsync("s2", null, options =>
        {
            options.Join.Add(new($"service.example:{target.Port}"));
            options.Tcp = tcp => tcp with { Resolve = LookUpAsync };
        });
        ServerHost[] others = await Task.WhenAll(Enumerable.Range(3, 2).Select(i =>
            servers.StartAsync($"s{i}", null, options => options.Join.Add(first.Address))));
        ServerHost[] all = [first, second, .. others];
        await all.StabilizeAsync();

        // Each notification that another server has received the announcement causes a lookup.
        int before = Volatile.Read(ref lookups);
        await Task.WhenAll(others.Select(static server => server.StopAsync())).DefaultTimeout();
        await Wait.UntilAsync(() => Volatile.Read(ref lookups) >= before + 3);
        await servers.StopAllAsync();

        Assert.Null(log.Find("check DNS"));

        Task<IPAddress[]> LookUpAsync(string _)
        {
            Interlocked.Increment(ref lookups);
            return Task.FromResult<IPAddress[]>([target.Address]);
        }
    }

    [FactOn(Systems.Linux)]
    public async Task A_DNS_record_that_leads_to_another_server_is_skipped()
    {
        ListeningLogger log = new();
        using LoggerFactory loggers = new([log.AsProvider()]);
        await using ManualCluster servers = new() { Loggers = loggers };
        IPAddress[] records = NextRecords();
        ServerHost foreign = await servers.StartAsync("other", null, options =>
        {
            options.Bind = new(records[0], 0);
            options.Tcp = Resolving;
        });
        int port = IPEndPoint.Parse(foreign.Address.Value).Port;
        ServerHost[] listed = await Task.WhenAll(Enumerable.Range(1, 2).Select(i => servers.StartAsync($"s{i}", null, options =>
        {
            options.Bind = new(records[i], port);
            options.Peers.Add(new("s1", new($"s1.example:{port}")));
            options.Peers.Add(new("s2", new($"s2.example:{port}")));
            options.Tcp = Resolving;
        })));
        await listed.StabilizeAsync();
        await log.LineWithAsync("it leads to another server");
        await log.LineWithAsync("arrive at this server instead");

        TcpTransportOptions Resolving(TcpTransportOptions tcp) =>
            tcp with { Resolve = name => Task.FromResult<IPAddress[]>([records[0], records[name[1] - '0']]) };
    }

    // The digits are the servers to which the three names lead at first. All of them, or only two, are wrong.
    [TheoryOn(Systems.Linux)]
    [InlineData(Engines.Builtin, "231", true)]
    [InlineData(Engines.Builtin, "213", true)]
    [InlineData(Engines.Builtin, "312", false)]
    [InlineData(Engines.DotNext, "231", true)]
    [InlineData(Engines.DotNext, "321", false)]
    [Slow]
    public async Task Servers_find_each_other_when_swapped_records_are_corrected(string engine, string stale, bool isRestart)
    {
        ListeningLogger log = new();
        using LoggerFactory loggers = new([log.AsProvider()]);
        using TempDirectory directory = new();
        await using ManualCluster servers = new(directory.Path) { Engine = engine, Loggers = loggers };
        servers.Init("s0");
        Zone zone = new(servers);
        if (isRestart)
        {
            await (await zone.StartAllAsync()).StabilizeAsync();
            await servers.StopAllAsync();
        }

        zone.Override = number => Task.FromResult<IPAddress[]>([zone.Records[stale[number] - '1']]);
        ServerHost[] hosts = await zone.StartAllAsync();
        await log.LineWithAsync("check DNS");
        zone.Override = null;

        await hosts.StabilizeAsync();
    }

    [TheoryOn(Systems.Linux)]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.DotNext, false)]
    public async Task A_restarted_server_is_reached_while_its_name_is_not_resolved(string engine, bool hangs)
    {
        using TempDirectory directory = new();
        await using ManualCluster servers = new(directory.Path) { Engine = engine };
        servers.Init("s0");
        Zone zone = new(servers);
        ServerHost[] hosts = await zone.StartAllAsync();
        await hosts.StabilizeAsync();

        zone.Override = number => (number, hangs) switch
        {
            (0, true) => new TaskCompletionSource<IPAddress[]>().Task,
            (0, false) => Task.FromException<IPAddress[]>(new SocketException((int)SocketError.TryAgain)),
            _ => zone.LookUpAsync(number),
        };
        await hosts[0].StopAsync().DefaultTimeout();
        hosts[0] = await zone.StartAsync(0);

        await hosts.StabilizeAsync();
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Lists_may_spell_an_address_differently(string engine)
    {
        await using ManualCluster servers = new() { Engine = engine };
        ServerHost[] listed = await Task.WhenAll(StartAsync("s1", "Alpha", "Beta"), StartAsync("s2", "alpha", "BETA"));
        await listed.StabilizeAsync();

        Task<ServerHost> StartAsync(string name, string first, string second) => servers.StartAsync(name, null, options =>
        {
            options.Address = new(name == "s1" ? "alpha:1" : "beta:1");
            options.Peers.Add(new("s1", new($"{first}:1")));
            options.Peers.Add(new("s2", new($"{second}:1")));
            options.Transport = received => new CaseInsensitiveTransport(servers.Hub.Connect(options.Address, received));
        });
    }

    // Addresses that no other test uses, so that a port that is free on one is free on all.
    private static IPAddress[] NextRecords()
    {
        byte network = (byte)Interlocked.Increment(ref _networks);
        return [.. Enumerable.Range(1, 3).Select(i => new IPAddress([127, 253, network, (byte)i]))];
    }

    // The DNS of three servers, s0 to s2, that know each other only by their host names.
    private sealed class Zone(ManualCluster servers)
    {
        private readonly int _port = ChildServer.FreePorts(1)[0];

        public IPAddress[] Records { get; } = NextRecords();

        // Resolves the name of a server, in place of its correct record.
        public Func<int, Task<IPAddress[]>>? Override { get; set; }

        public Task<ServerHost[]> StartAllAsync() => Task.WhenAll(Enumerable.Range(0, 3).Select(StartAsync));

        public Task<ServerHost> StartAsync(int number) => servers.StartAsync($"s{number}", null, options =>
        {
            TestBed.KeepDeadServers(options);
            options.Bind = new(Records[number], _port);
            options.Tcp = tcp => tcp with { Resolve = name => (Override ?? LookUpAsync)(name[1] - '0') };
            Array.ForEach(["s0", "s1", "s2"], peer => options.Peers.Add(new(peer, new($"{peer}.example:{_port}"))));
        });

        public Task<IPAddress[]> LookUpAsync(int number) => Task.FromResult<IPAddress[]>([Records[number]]);
    }

    // Finds a host in any letter case, as DNS does.
    private sealed class CaseInsensitiveTransport(LoopbackTransport inner) : IStreamTransport, IAsyncDisposable
    {
        public bool TrySend(in Envelope envelope) => inner.TrySend(envelope with { ToAddress = Lower(envelope.ToAddress) });

        public void TakeStreams(Action<Stream>? opened) => inner.TakeStreams(opened);

        public Task<Stream> OpenStreamAsync(ServerAddress address, CancellationToken cancellationToken = default) =>
            inner.OpenStreamAsync(Lower(address), cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();

        private static ServerAddress Lower(ServerAddress address) => new(address.Value.ToLowerInvariant());
    }
}
