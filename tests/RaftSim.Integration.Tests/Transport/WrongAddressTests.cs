using System.Net;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests the stop check after a member's address has begun to lead to another member.</summary>
public sealed class WrongAddressTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task Over_WebSockets_a_stop_is_refused_until_the_address_is_right(string engine)
    {
        await using WebHosts hosts = new(engine: engine);
        TcpProxy[] proxies = hosts.AddProxies();
        await hosts.StartAllAsync(WebHostSetup.BehindPlainProxy);
        int leader = await hosts.StabilizeAsync();

        await AssertRefusedAsync(
            hosts.ServerOf(leader), $"s{(leader + 1) % 3}", proxies[(leader + 1) % 3],
            right: new($"127.0.0.1:{hosts.PortOf((leader + 1) % 3)}"), wrong: new($"127.0.0.1:{hosts.PortOf(leader)}"));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Over_TCP_a_stop_is_refused_until_the_address_is_right(string engine)
    {
        ServerAddress[] binds = [.. ChildServer.FreePorts(3).Select(static port => new ServerAddress($"127.0.0.1:{port}"))];
        using TcpProxy first = new(binds[0]), second = new(binds[1]), third = new(binds[2]);
        TcpProxy[] proxies = [first, second, third];
        await using ServerHost s0 = ServerOf(0), s1 = ServerOf(1), s2 = ServerOf(2);
        ServerHost[] all = [s0, s1, s2];
        await Task.WhenAll(all.Select(static server => server.StartAsync()));
        int leader = Array.IndexOf(all, await all.StabilizeAsync());

        await AssertRefusedAsync(
            all[leader], $"s{(leader + 1) % 3}", proxies[(leader + 1) % 3], right: binds[(leader + 1) % 3], wrong: binds[leader]);

        ServerHost ServerOf(int server)
        {
            RaftServerOptions options = new();
            TestBed.Configure(options);
            TestBed.KeepDeadServers(options);
            options.Name = $"s{server}";
            options.Engine = Engines.Of(engine);
            options.Ephemeral = true;
            options.Bind = IPEndPoint.Parse(binds[server].Value);
            options.Address = proxies[server].Address;
            for (int peer = 0; peer < proxies.Length; peer++)
            {
                options.Peers.Add(new($"s{peer}", proxies[peer].Address));
            }

            return new(options, new SumMachine());
        }
    }

    // The first check opens the connections that hide the wrong address afterwards.
    private static async Task AssertRefusedAsync(
        ServerHost stopping, string lost, TcpProxy proxy, ServerAddress right, ServerAddress wrong)
    {
        await StopCommands.WaitUntilSafeAsync(stopping, stopping.Name);

        proxy.LeadTo(wrong);
        await StopCommands.WaitForRefusalAsync(
            stopping, stopping.Name,
            $"cannot open a new connection to {lost}.global: it leads to the server that advertises {stopping.Address};");

        proxy.LeadTo(right);
        await StopCommands.WaitUntilSafeAsync(stopping, stopping.Name);
    }
}
