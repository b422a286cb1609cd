using System.Net;
using System.Net.Sockets;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests requests that arrive while the program starts.</summary>
public sealed class EarlyRequestTests
{
    // The first request that a port accepts reaches the server, although the port opens before the server starts.
    [Theory]
    [InlineData("server --name s1 --ephemeral --http 127.0.0.1:{0} --rpc 127.0.0.1:{1} --formation-delay 0s")]
    [InlineData("cluster --ephemeral --servers 1 --base-port {0}")]
    public async Task The_first_request_that_a_port_accepts_is_served(string command)
    {
        using TempDirectory directory = new();
        int[] ports = Enumerable.Repeat(2, 100).Select(ChildServer.FreePorts).First(static two => two[1] == two[0] + 1);
        await using InProcess program = InProcess.Start(
            directory.Path, string.Format(null, command, ports[0], ports[1]).Split(' '));

        (HttpStatusCode Status, string Text)? first =
            await Wait.UntilAsync(TrySendAsync, static response => response is not null);

        Assert.True(first?.Status is HttpStatusCode.OK, $"{first}");

        async Task<(HttpStatusCode, string)?> TrySendAsync()
        {
            Assert.False(program.Exit.IsCompleted, program.Error.Text);
            try
            {
                return await TestWeb.SendAsync("GET", $"http://127.0.0.1:{ports[0]}/v1/agent/self");
            }
            catch (HttpRequestException e) when (e.InnerException is SocketException)
            {
                // The port is not open yet. The server starts right after it opens, so the next attempt must not wait.
                TestReport.Current.Signal();
                return null;
            }
        }
    }
}
