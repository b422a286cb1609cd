using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests a server that others reach at another address than its own, as behind a proxy or NAT.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class AdvertiseTests
{
    [Theory]
    [InlineData(Engines.Builtin, "s1=")]
    [InlineData(Engines.Builtin, "")]
    [InlineData(Engines.DotNext, "s1=")]
    [InlineData(Engines.DotNext, "")]
    public async Task An_initial_peer_may_advertise_another_ip_address(string engine, string namePrefix)
    {
        using TempDirectory directory = new();
        string proxy = $"127.0.0.1:{ChildServer.FreePorts(1)[0]}";
        ServerHost.InitCluster(Path.Combine(directory.Path, "data"));
        await using InProcess server = InProcess.Start(
            directory.Path, "server", "--engine", engine, "--name", "s1", "--data-dir", "data", "--http", "127.0.0.1:0",
            "--rpc", "127.0.0.1:0", "--peers", namePrefix + proxy, "--advertise", proxy, "--formation-delay", "0s");

        await server.Out.WaitForAsync("leads in term");

        Assert.Contains(proxy, server.Out.Text, StringComparison.Ordinal);
        Assert.Equal(0, await server.InterruptAsync());
    }
}
