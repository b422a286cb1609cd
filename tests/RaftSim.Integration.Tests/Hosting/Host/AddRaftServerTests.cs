using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using RaftSim.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests a server inside another program: AddRaftServer and MapOperatorApi.</summary>
public sealed class AddRaftServerTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public async Task An_ASP_NET_program_hosts_a_server_beside_its_own_endpoints(string engine)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.WebHost.UseTestServer();
        builder.Services.AddSingleton<IStateMachine>(new SumMachine());
        builder.Services.AddRaftServer(options =>
        {
            options.Name = "s1";
            options.Ephemeral = true;
            options.Engine = Engines.Of(engine);
            TestBed.Configure(options);
        });
        await using WebApplication app = builder.Build();
        app.MapOperatorApi().AllowAnonymous();
        app.MapGet("/sum", async (IOperator server) => $"{SumMachine.SumOf(await server.RequestAsync(SumMachine.Add(20)))}");
        await TestBed.StartHostAsync(app);
        using HttpClient client = app.GetTestClient();

        string sum = await client.GetStringAsync("/sum").DefaultTimeout();
        string configuration = await client.GetStringAsync("/v1/operator/raft/configuration").DefaultTimeout();

        Assert.Equal("20", sum);
        Assert.Contains("\"Node\":\"s1.global\"", configuration, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await client.GetAsync("/elsewhere").DefaultTimeout()).StatusCode);
        await app.StopAsync().DefaultTimeout();
        await app.Services.GetRequiredService<ServerHost>().Completion.DefaultTimeout();
    }

    [Fact]
    public async Task A_state_machine_on_disk_is_found()
    {
        using FileSum machine = new();
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddSingleton<IDiskStateMachine>(machine)
            .AddRaftServer(options => (options.Name, options.Ephemeral) = ("s1", true));
        using IHost host = builder.Build();
        await TestBed.StartHostAsync(host);
        await host.StopAsync().DefaultTimeout();
        Assert.True(machine.IsDisposed);
    }

    [Fact]
    public async Task Wrong_options_fail_the_start_with_value_and_rule()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddRaftServer(options =>
        {
            options.Name = "s1";
            options.HeartbeatInterval = Duration.Seconds(3);
            options.DataFolder = "";
        });
        using IHost host = builder.Build();

        OptionsValidationException wrong = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());

        Assert.Equal(
            [
                "DataFolder \"\": must name a directory",
                "HeartbeatInterval 3s: must be at most half of the election timeout, 1s",
            ],
            wrong.Failures);
    }

    // If a server fails, its program stops, which is the default behaviour of the host.
    [Fact]
    public async Task A_server_that_fails_stops_its_program()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddSingleton<IStateMachine>(new SumMachine(failsAt: 1) { HasNoSnapshots = true });
        builder.Services.AddRaftServer(options =>
        {
            options.Name = "s1";
            options.Ephemeral = true;
            TestBed.Configure(options);
        });
        using IHost host = builder.Build();
        TaskCompletionSource stopping = new();
        host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.Register(stopping.SetResult);
        await TestBed.StartHostAsync(host);

        await host.Services.GetRequiredService<IOperator>().RequestAsync(SumMachine.Add(1)).DefaultTimeout();

        await stopping.Task.DefaultTimeout();
    }
}
