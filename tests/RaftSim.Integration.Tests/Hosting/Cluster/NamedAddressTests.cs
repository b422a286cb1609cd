using System.Net;
using System.Net.Sockets;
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
        await using ManualCluster servers = new(engine);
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
        await servers.VotersAsync(joiner, 2);
    }

    [FactOn(Systems.Linux)]
    public async Task A_DNS_record_that_leads_to_another_server_is_skipped()
    {
        await using ManualCluster servers = new(Engines.Builtin);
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
        await Task.WhenAll(listed.Select(server => servers.VotersAsync(server, 2)));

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
    public async Task Servers_find_each_other_when_swapped_records_are_corrected(string engine, string stale, bool isRestart)
    {
        await using NamedServers servers = new(engine, NextRecords());
        if (isRestart)
        {
            await servers.StartAllAsync();
            await servers.RequireClusterAsync();
            await servers.StopAllAsync();
        }

        servers.Dns = number => Task.FromResult<IPAddress[]>([servers.Records[stale[number] - '1']]);
        await servers.StartAllAsync();
        await servers.Log.LineWithAsync("check DNS");
        servers.Dns = number => Task.FromResult<IPAddress[]>([servers.Records[number]]);

        await servers.RequireClusterAsync();
    }

    [TheoryOn(Systems.Linux)]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.DotNext, false)]
    public async Task A_restarted_server_is_reached_while_its_name_is_not_resolved(string engine, bool hangs)
    {
        await using NamedServers servers = new(engine, NextRecords());
        await servers.StartAllAsync();
        await servers.RequireClusterAsync();

        servers.Dns = number => (number, hangs) switch
        {
            (0, true) => new TaskCompletionSource<IPAddress[]>().Task,
            (0, false) => Task.FromException<IPAddress[]>(new SocketException((int)SocketError.TryAgain)),
            _ => Task.FromResult<IPAddress[]>([servers.Records[number]]),
        };
        await servers.RestartAsync(0);

        await servers.RequireClusterAsync();
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Lists_may_spell_an_address_differently(string engine)
    {
        await using ManualCluster servers = new(engine);
        ServerHost[] listed = await Task.WhenAll(StartAsync("s1", "Alpha", "Beta"), StartAsync("s2", "alpha", "BETA"));
        await Task.WhenAll(listed.Select(server => servers.VotersAsync(server, 2)));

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
