using Microsoft.Extensions.Logging;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests a follower that returns with an older copy of its data directory.</summary>
public sealed class RolledBackServerTests
{
    [Theory]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.DotNext, false)]
    [InlineData(Engines.DotNext, true)]
    public async Task The_leader_refills_it_and_warns(string engine, bool isCompacted)
    {
        using TempDirectory directory = new();
        ListeningLogger warnings = new();
        using ILoggerFactory loggers = LoggerFactory.Create(
            logging => logging.SetMinimumLevel(LogLevel.Warning).AddProvider(warnings.AsProvider()));
        await using LocalCluster cluster = await TestBed.StartAsync(
            3, directory.Path, hub: null, _ => new SumMachine(), Configure, engine, loggers);
        LocalServer follower = (await cluster.StabilizeAsync()).Others[0];
        await follower.StopAsync().DefaultTimeout();
        directory.Copy(follower.Name, "copy");
        await follower.StartAsync().DefaultTimeout();
        await TestBed.AddAsync(follower, 10);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        Assert.Contains(follower, others);
        Assert.DoesNotContain(TestReport.Current.Events, IsRefill);

        ServerStatus lost = follower.Status;
        await follower.KillAsync().DefaultTimeout();
        int missed = isCompacted ? 30 : 0;
        await TestBed.AddAsync(leader, missed);
        await Wait.UntilAsync(() => !isCompacted || leader.Status.LogStart.Index > lost.LastIndex);
        Directory.Delete(follower.Options.DataFolder!, recursive: true);
        directory.Copy("copy", follower.Name);
        await follower.StartAsync().DefaultTimeout();
        await others.Single(server => server != follower).KillAsync().DefaultTimeout();
        await TestBed.AddAsync(leader, 1);

        await Wait.UntilAsync(async () => await TestBed.SumAsync(follower, stale: true) == 11 + missed);
        await warnings.LineWithAsync($"{leader.Name}: the log of {follower.Name} has gone backwards");
        await Wait.ForEventAsync(IsRefill);
        Assert.Equal(lost.Id, Assert.Single(TestReport.Current.Events, IsRefill).Event.Subject);

        // Only the leader that has the acknowledgements can tell, so it must stay.
        void Configure(RaftServerOptions options)
        {
            TestBed.KeepDeadServers(options);
            options.ElectionTimeout = Duration.Seconds(5);
            if (isCompacted)
            {
                options.SnapshotEntries = 10;
                options.TrailingEntries = 0;
            }
        }
    }

    private static bool IsRefill(ReportedEvent reported) => reported.Event.Code.Action == EventAction.RefillLog;
}
