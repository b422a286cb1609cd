using System.Net;
using System.Net.Sockets;
using FsCheck.Xunit;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using RaftSim.Client;
using RaftSim.Integration.Tests.Cli;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Tests that the client connects as those of Nomad and curl do, and reads what servers write.</summary>
public sealed class ConnectingTests
{
    private const string Missing = "404 variable not found";

    [Theory]
    [InlineData("a.example.test", "*", true)]
    [InlineData("a.example.test", "other, *.example.test", true)]
    [InlineData("a.example.test.", "EXAMPLE.test", true)]
    [InlineData("example.test", ".example.test", true)]
    [InlineData("example.test", "example.test:4646", true)]
    [InlineData("example.test", "example.test:80,ample.test,.", false)]
    [InlineData("192.0.2.7", "192.0.2.0/24", true)]
    [InlineData("192.0.2.7", "192.0.2.1/24", true)]
    [InlineData("192.0.2.7", "192.0.2.7:80,2.7,192.0.3.0/24", false)]
    [InlineData("[2001:db8::1]", "2001:DB8:0::1", true)]
    [InlineData("[2001:db8::1]", "[2001:db8::1]:4646", true)]
    [InlineData("127.0.0.2", "", true)]
    public void Excluded_hosts_are_reached_directly(string host, string excluded, bool isDirect)
    {
        ProxyRules rules = new(name => name switch
        {
            "HTTP_PROXY" => new(name, "proxy:3128"),
            "NO_PROXY" => new(name, excluded),
            _ => null,
        });

        Assert.Equal(isDirect ? null : new("http://proxy:3128"), rules.ProxyFor(new($"http://{host}:4646")));
        Assert.Null(rules.ProxyFor(new($"https://{host}:4646")));
    }

    [Theory]
    [InlineData("0.0.0.0", 0)]
    [InlineData("nomad.localhost", 0)]
    [InlineData("nomad.example.test", 1)]
    public async Task A_host_is_reached_directly_or_through_the_proxy(string host, int proxied)
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(Missing);
        await using ScriptedServer proxy = await ScriptedServer.StartAsync(Missing);
        using ClusterClient client = new(new ClusterClientOptions
        {
            Address = $"http://{host}:{new Uri(server.Url).Port}",
            LookupEnv = name => name is "http_proxy" ? new(name, proxy.Url) : null,
        });

        Assert.Null(await client.GetVariableAsync("a"));
        Assert.Equal(proxied, proxy.Requests.Length);
    }

    // A task of Nomad reaches the API through its socket.
    [FactOn(Systems.Linux)]
    public async Task A_Unix_socket_is_an_address()
    {
        // The path of a socket is limited to about 100 bytes, and the temporary directory may be anywhere.
        string socket = $"/tmp/raftsim-{Guid.NewGuid():N}.sock";
        await using WebApplication web = WebApplication.CreateSlimBuilder().Build();
        web.Urls.Add($"http://unix:{socket}");
        web.Run(static context => context.Response.WriteAsync("""{"Path":"a","ModifyIndex":5}"""));
        await web.StartAsync();
        using ClusterClient client = new($"unix://{socket}");

        Assert.Equal(5UL, (await client.GetVariableAsync("a"))!.ModifyIndex);
    }

    // An address of a host that drops packets does not keep the client from the next. Linux drops them at a full backlog.
    [FactOn(Systems.Linux)]
    public async Task A_silent_address_is_passed_over()
    {
        using TcpListener silent = new(IPAddress.Loopback, 0), working = new(IPAddress.Loopback, 0);
        silent.Start(backlog: 0);
        working.Start();
        using Socket filling = await Dialer.OpenAsync(silent.LocalEndpoint, default);

        using Socket found = await Dialer.RaceAsync([silent.LocalEndpoint, working.LocalEndpoint], default).DefaultTimeout();

        Assert.Equal(working.LocalEndpoint, found.RemoteEndPoint);
    }

    [Property(Replay = "1,7", QuietOnSuccess = true, MaxTest = 1_000)]
    public void Durations_are_those_of_the_servers(sbyte digits, byte power, string? noise)
    {
        TimeSpan span = new(digits * (long)Math.Pow(7, power % 17));
        string written = Duration.FromTimeSpan(span).ToString();

        Assert.Equal(span, TimeSpanText.Parse(written));
        Assert.True(Duration.TryParse(TimeSpanText.Format(span), out Duration read, out _) && read == span);
        Assert.Null(TimeSpanText.Parse($"{written}{noise}?"));
    }

    [Theory]
    [InlineData("-1ns", -1)]
    [InlineData("101ns", 2)]
    [InlineData("2562047h47m16.854775807s", long.MaxValue / 100)]
    [InlineData("-2562047h47m16.854775808s", long.MinValue / 100)]
    public void A_duration_is_rounded_away_from_zero_within_the_range_of_the_servers(string text, long ticks) =>
        Assert.Equal(new TimeSpan(ticks), TimeSpanText.Parse(text));
}
