using System.Net;
using Microsoft.Extensions.Configuration;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests where a server listens when only the list of peers says so.</summary>
public sealed class ServerEndpointsTests
{
    private const string Loopback = "but listens only on 127.0.0.1";

    [Theory]
    [InlineData("s1=10.0.0.1:4647", "", "", "10.0.0.1:4647", "10.0.0.1:4647")]
    [InlineData("s1=[fd00::1]:4647", "", "", "[fd00::1]:4647", "[fd00::1]:4647")]
    [InlineData("s1=localhost:4647", "", "", "127.0.0.1:4647", "localhost:4647")]
    [InlineData("s1=a.example:4647", "0.0.0.0:4000", "", "0.0.0.0:4000", "a.example:4647")]
    [InlineData("s1=a.example:4647", "10.0.0.1:4000", "", "10.0.0.1:4000", "a.example:4647")]
    [InlineData("s1=10.0.0.1:4647", "[::]:4000", "", "[::]:4000", "10.0.0.1:4647")]
    [InlineData("s1=10.0.0.1:4647", "10.0.0.2:4647", "", "10.0.0.2:4647", "")]
    [InlineData("s1=10.0.0.1:4647", "", "a.example:1", "10.0.0.1:4647", "a.example:1")]
    [InlineData("s1=10.0.0.1:4647", "10.0.0.2:4000", "a.example:1", "10.0.0.2:4000", "a.example:1")]
    [InlineData("s2=10.0.0.1:4647", "", "a.example:1", "127.0.0.1:0", "a.example:1")]
    [InlineData("s2=10.0.0.1:4647", "", "", "127.0.0.1:0", "")]
    [InlineData("", "", "", "127.0.0.1:0", "")]
    public void The_list_of_peers_supplies_the_missing_settings(
        string peer, string bind, string address, string listen, string reached)
    {
        ServerEndpoints place = ServerEndpoints.Of(Options(peer, bind, address));

        Assert.Equal((IPEndPoint.Parse(listen), new ServerAddress(reached)), (place.Listen, place.Address));
    }

    // A host name means all addresses of the machine, because containers and load balancers change them.
    [Fact]
    public void With_a_host_name_the_server_listens_at_all_addresses()
    {
        ServerEndpoints place = ServerEndpoints.Of(Options("s1=a.example:4647", "", ""));

        Assert.Contains(place.Listen.Address, new[] { IPAddress.IPv6Any, IPAddress.Any });
        Assert.Equal((4647, new ServerAddress("a.example:4647")), (place.Listen.Port, place.Address));
    }

    [Fact]
    public void A_list_without_the_server_is_reported_in_one_line() => Assert.Equal(
        ["Peers \"s2=10.0.0.1:4647\": must include this server, s1=HOST:PORT, unless Bind is set"],
        Options("s2=10.0.0.1:4647", "", "").Problems());

    [Fact]
    public async Task A_server_is_reached_where_the_list_says()
    {
        RaftServerOptions options = Options("s1=localhost:4647", "0.0.0.0:0", "");
        options.Tls.Rpc = false;
        await using ServerHost host = new(options);

        await TestReport.Current.Add(host).StartAsync().DefaultTimeout();

        Assert.Equal(new("localhost:4647"), host.Address);
        Assert.IsType<CommandReply>(await host.RequestAsync(new ProposeRequest(default)).DefaultTimeout());
    }

    [Theory]
    [InlineData("", "", "a.example:4647", false, Loopback)]
    [InlineData("", "", "10.0.0.1:4647", true, Loopback)]
    [InlineData("", "", "", false, null)]
    [InlineData("", "", "[::1]:4647", false, null)]
    [InlineData("", "127.0.0.1:4647", "", true, null)]
    [InlineData("", "127.0.0.1:4647", "sidecar.example:4647", true, null)]
    [InlineData("s1=a.example:4647", "", "", true, null)]
    [InlineData("s1=127.0.0.1:4647", "", "sidecar.example:4647", false, null)]
    public void A_server_with_the_default_Bind_is_warned_if_it_cannot_be_reached(
        string peer, string bind, string address, bool joins, string? warning)
    {
        RaftServerOptions options = Options(peer, bind, address);
        if (joins)
        {
            options.Join.Add(new("10.0.0.2:4647"));
        }

        Assert.Equal(warning is null ? [] : [true], ServerEndpoints.Warnings(options).Select(text => text.Contains(
            warning!, StringComparison.Ordinal) && text.Contains("Set Bind (--rpc)", StringComparison.Ordinal)));
    }

    // .NET's binder calls the setter of every property.
    [Theory]
    [InlineData("Join:0=10.0.0.2:4647", true)]
    [InlineData("WaitToJoin=true", true)]
    [InlineData("WaitToJoin=true Bind=127.0.0.1:0", false)]
    [InlineData("Join:0=10.0.0.2:4647 Peers:0=s1=10.0.0.1:4647 Peers:1=s2=10.0.0.2:4647", false)]
    public void A_server_that_joins_needs_a_port_from_its_settings(string settings, bool lacksPort)
    {
        RaftServerOptions options = new() { Name = "s1" };

        new ConfigurationBuilder().AddCommandLine(settings.Split(' ')).Build().Bind(options);

        Assert.Equal(lacksPort, ServerEndpoints.JoinsWithoutPort(options));
    }

    [Fact]
    public async Task A_server_that_is_added_to_a_local_cluster_gets_no_warning()
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = TestReport.Current.Add(
            new LocalCluster(new() { Servers = 1, DataFolder = directory.Path, Configure = TestBed.Configure }));
        await cluster.StartAsync().DefaultTimeout();

        LocalServer added = await cluster.AddServerAsync().DefaultTimeout();

        Assert.NotEmpty(added.Options.Join);
        Assert.Empty(ServerEndpoints.Warnings(added.Options));
    }

    private static RaftServerOptions Options(string peer, string bind, string address)
    {
        RaftServerOptions options =
            new() { Name = "s1", Address = new(address), Ephemeral = true, SystemTime = RunningTime.Clock };
        if (peer.Length > 0)
        {
            options.Peers.Add(new(peer.Split('=')[0], new(peer.Split('=')[1])));
        }

        if (bind.Length > 0)
        {
            options.Bind = IPEndPoint.Parse(bind);
        }

        return options;
    }
}
