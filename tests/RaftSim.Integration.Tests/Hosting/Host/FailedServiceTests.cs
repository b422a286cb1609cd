using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the exit code of a program that has a background service beside its server.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class FailedServiceTests
{
    /// <summary>The argument of <see cref="HostingProgram"/> that calls <see cref="RunAsync"/>.</summary>
    internal const string Argument = "failed-service";

    [Theory]
    [InlineData("throws", true)]
    [InlineData("throws in ExecuteAsync", true)]
    [InlineData("times out", true)]
    [InlineData("throws during the start", true)]
    [InlineData("throws, which is ignored", false)]
    [InlineData("is cancelled by the stop", false)]
    [InlineData("is disposed without a stop", false)]
    public async Task A_program_fails_if_a_service_has_stopped_its_host(string behavior, bool fails)
    {
        await using ChildServer program = ChildServer.Start(
            "RaftSim.Integration.Tests.dll", AppContext.BaseDirectory, environment: null, Argument, behavior);

        Assert.True(fails == (await program.EndAsync() != 0), program.Error.Text);
    }

    internal static async Task RunAsync(string behavior)
    {
        Service service = new();
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddHostedService(_ => service);
        builder.Services.AddRaftServer(options =>
        {
            options.Name = "s1";
            options.Ephemeral = true;
            options.Address = new("s1:1");
            options.Transport = received =>
            {
                if (behavior is "throws during the start")
                {
                    service.Fail();
                }

                return new LoopbackHub().Connect(new("s1:1"), received);
            };
        });
        TaskCompletionSource work = new();
        builder.Services.AddHostedService(_ => new Worker(work.Task));
        if (behavior is "throws, which is ignored")
        {
            builder.Services.Configure<HostOptions>(
                static options => options.BackgroundServiceExceptionBehavior = BackgroundServiceExceptionBehavior.Ignore);
        }

        using IHost host = builder.Build();
        await host.StartAsync();
        if (behavior is "throws in ExecuteAsync")
        {
            work.SetException(new InvalidOperationException("the work has failed"));
        }

        if (behavior is not "is disposed without a stop")
        {
            Act(behavior, service, host.Services.GetRequiredService<IHostApplicationLifetime>());
            await host.WaitForShutdownAsync();
        }
    }

    private static void Act(string behavior, Service service, IHostApplicationLifetime lifetime)
    {
        switch (behavior)
        {
            case "throws":
                service.Fail();
                break;
            case "times out":
                service.Cancel();
                break;
            case "throws, which is ignored":
                service.Fail();
                lifetime.StopApplication();
                break;
            case "is cancelled by the stop":
                lifetime.ApplicationStopping.Register(service.Cancel);
                lifetime.StopApplication();
                break;
        }
    }

    private sealed class Worker(Task work) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => work.WaitAsync(stoppingToken);
    }

    // Each way to end it returns only after the host has reacted.
    private sealed class Service : BackgroundService
    {
        private readonly TaskCompletionSource _end = new();

        public override Task ExecuteTask => _end.Task;

        public void Fail() => _end.SetException(new InvalidOperationException("the service has failed"));

        public void Cancel() => _end.TrySetCanceled(CancellationToken.None);

        public override void Dispose()
        {
            Cancel();
            base.Dispose();
        }

        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.CompletedTask;
    }
}
