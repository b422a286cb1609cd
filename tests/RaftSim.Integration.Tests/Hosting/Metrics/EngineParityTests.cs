using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that both engines have the same metrics and warnings. Source: docs/guides/PRODUCTION.md, "Engines".</summary>
public sealed partial class EngineParityTests : IDisposable
{
    private const int Writes = 60;

    // The real disk, or a pause during a sync, may cause this warning in either run.
    private const string SlowDisk = "is slow: a sync took";
    private const string StarvedPool = "Thread-pool starvation";

    // The values of these depend on the timing of a run.
    private static readonly string[] _transient =
    [
        "raftsim.messages.dropped", "raftsim.inbox.depth", "raftsim.requests.waiting", "raftsim.disk.queue.depth",
        "raftsim.apply.queue.depth", "raftsim.transport.queue.depth", "raftsim.follower.lag", "raftsim.follower.state",
        "raftsim.sessions", "raftsim.threadpool.starvation",
    ];

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Both_engines_report_the_same_metrics_and_warnings()
    {
        Observed builtin = await ObserveAsync(Engines.Builtin);
        Observed dotNext = await ObserveAsync(Engines.DotNext);

        Assert.Equal(builtin.Series, dotNext.Series);
        Assert.Equal(builtin.Positive, dotNext.Positive);
        Assert.Contains("raftsim.log.start_index", dotNext.Positive);
        Assert.Equal(builtin.Warnings, dotNext.Warnings);

        // A majority syncs each write.
        AssertEach([builtin.SyncsDuringWrites, dotNext.SyncsDuringWrites], static syncs => Assert.True(syncs >= 2 * Writes));
    }

    [GeneratedRegex(@"\w+-s\d|term \d+", RegexOptions.None, 1_000)]
    private static partial Regex Varying();

    private async Task<Observed> ObserveAsync(string engine)
    {
        string prefix = $"parity{engine}-";
        using MetricRecorder gauge = new(prefix);
        ListeningLogger logger = new();
        using ILoggerFactory loggers = new LoggerFactory([logger.AsProvider()]);
        await using LocalCluster cluster = await TestBed.StartAsync(
            3, Path.Combine(_directory.Path, engine), null, static _ => new SumMachine(), Configure, engine, loggers);
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        int syncs = gauge.Of("raftsim.disk.sync.duration").Count;
        await TestBed.AddAsync(leader, Writes);
        await Wait.UntilAsync(() => cluster.Servers.All(static one => one.Status.LogStart.Index > LogIndex.Zero));
        syncs = gauge.Of("raftsim.disk.sync.duration").Count - syncs;
        await Wait.UntilAsync(
            () => gauge.Collect().Any(static one => one is { Name: "raftsim.autopilot.healthy", Value: 1 }));

        SetAutopilotConfigRequest conflict =
            new(leader.Options.InitialAutopilot with { LastContactThreshold = Duration.Milliseconds(10) }, null);
        await TestBed.ReplyAsync<SetAutopilotConfigReply>(leader, conflict);
        await logger.LineWithAsync("LastContactThreshold 10ms is not above HeartbeatInterval 50ms");

        MetricSample[] all = [.. gauge.Instruments.Select(static one => one.Name).Distinct().SelectMany(gauge.Of)];
        return new(
            [.. all.Where(static one => one.Name is not "raftsim.messages.dropped")
                .Select(static one => $"{one.Name} {string.Join(' ', one.Tags.Keys.Order())}").Distinct().Order()],
            [.. all.Where(static one => one.Value > 0).Select(static one => one.Name).Except(_transient).Order()],
            [.. logger.Lines.Where(static line => line.StartsWith("Warning", StringComparison.Ordinal)
                    && !line.Contains(SlowDisk, StringComparison.Ordinal)
                    && !line.Contains(StarvedPool, StringComparison.Ordinal))
                .Select(static line => Varying().Replace(line, "")).Distinct().Order()],
            syncs);

        void Configure(RaftServerOptions options)
        {
            TestBed.KeepDeadServers(options);
            options.Name = prefix + options.Name;
            options.SnapshotEntries = Writes / 2;
            options.TrailingEntries = 4;
            options.ClockDriftPpmMax = 1_000;
        }
    }

    private sealed record Observed(string[] Series, string[] Positive, string[] Warnings, int SyncsDuringWrites);
}
