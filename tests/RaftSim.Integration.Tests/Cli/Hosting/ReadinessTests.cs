using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Sends the checks of load balancers. HAProxy's default is OPTIONS over HTTP/1.0, without a host.</summary>
public sealed class ReadinessTests
{
    private const string Server = "server --name s1 --ephemeral --http 127.0.0.1:{0} --rpc 127.0.0.1:{1}";

    // The last server has no quorum, because its peer never starts.
    [Theory]
    [InlineData(Server + " --formation-delay 0s", "200 OK")]
    [InlineData(Server + " --formation-delay 0s --engine dotnext", "200 OK")]
    [InlineData("cluster --ephemeral --servers 1 --base-port {0}", "200 OK")]
    [InlineData(Server + " --peers s1=127.0.0.1:{1},s2=127.0.0.1:{2}", "503 Service Unavailable")]
    public async Task Every_usual_method_reports_readiness(string command, string status)
    {
        using TempDirectory directory = new();
        int[] ports = Enumerable.Repeat(3, 100).Select(ChildServer.FreePorts).First(static free => free[1] == free[0] + 1);
        await using InProcess program = InProcess.Start(
            directory.Path, string.Format(null, command, ports[0], ports[1], ports[2]).Split(' '));
        await program.Out.WaitForAsync($"127.0.0.1:{ports[0]}");

        foreach (string method in (string[])["GET", "HEAD", "OPTIONS"])
        {
            Assert.Equal($"HTTP/1.1 {status}", await Wait.UntilAsync(
                () => StatusLineAsync(ports[0], method),
                line => status is not "200 OK" || line is not "HTTP/1.1 503 Service Unavailable"));
        }
    }

    private static async Task<string?> StatusLineAsync(int port, string method)
    {
        using TcpClient client = new();
        await client.ConnectAsync(IPAddress.Loopback, port);
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"{method} /ready HTTP/1.0\r\n\r\n"));
        using StreamReader response = new(client.GetStream());
        return await response.ReadLineAsync().DefaultTimeout();
    }
}
