using System.Net;
using System.Net.Sockets;
using FsCheck.Xunit;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using RaftSim.Client;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Tests that the client connects as those of Nomad and curl do, and reads what servers write.</summary>
public sealed class ConnectingTests
{
    // A task of Nomad reaches the API through its socket.
    [FactOn(Systems.Linux)]
    public async Task A_Unix_socket_is_an_address()
    {
        // The path of a socket is limited to about 100 bytes, and the temporary directory may be anywhere.
        string socket = $"/tmp/raftsim-{Guid.NewGuid():N}.sock";
        await using WebApplication web = WebApplication.CreateSlimBuilder().Build();
        web.Urls.Add($"http://unix:{socket}");
        web.Run(static context => context.Request.Method is "GET"
            ? context.Response.WriteAsync("""{"Path":"a","ModifyIndex":5}""")
            : Task.CompletedTask);
        await web.StartAsync();
        using ClusterClient client = new($"unix://{socket}");

        Assert.Equal(5UL, (await client.GetVariableAsync("a"))!.ModifyIndex);

        // There, Nomad's response to a removal has none of its headers.
        Assert.Null(await Record.ExceptionAsync(() => client.RemovePeerAsync("id")));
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
