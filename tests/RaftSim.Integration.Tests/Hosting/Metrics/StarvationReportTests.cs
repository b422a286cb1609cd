using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests what servers report while no work item runs, in a process of their own.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class StarvationReportTests
{
    /// <summary>The argument that makes this assembly run <see cref="RunClustersAsync"/>.</summary>
    internal const string Argument = "report-starvation";

    // Six servers need the pool. Each starves for longer than the failure timeout.
    private const int StarvedMillisecondsInAll = 6 * 7_000;

    [Fact]
    public async Task A_server_that_needs_the_pool_warns_once_and_blames_no_peer()
    {
        await using ChildServer program = ChildServer.Start(
            "RaftSim.Integration.Tests.dll", Path.GetTempPath(),
            new Dictionary<string, string> { ["DOTNET_ThreadPool_ForceMinWorkerThreads"] = "0" }, Argument);

        Assert.Equal("warnings: 0 3 3, members alive: 18", await program.Out.WaitForAsync("warnings"));
    }

    /// <summary>Starves three clusters: builtin over TCP, dotnext over TCP, and builtin over WebSockets.</summary>
    internal static async Task RunClustersAsync()
    {
        ListeningLogger[] logs = [new(), new(), new()];
        LoggerFactory[] loggers = Array.ConvertAll(logs, static log => new LoggerFactory([log.AsProvider()]));
        await using LocalCluster tcp = await StartAsync(loggers[0], static _ => { });
        await using LocalCluster dotNext =
            await StartAsync(loggers[1], static options => options.Engine = Engines.Of(Engines.DotNext));
        await using LocalCluster webSockets = await StartAsync(loggers[2], static options =>
        {
            options.Address = LoopbackAddresses.Next();
            options.Transport = received => TestTransports.WebSockets(options.Address, received);
        });

        string warnings = "";
        Task<ServerReply>[] lists = [];
        Starve(() =>
        {
            lists = [.. webSockets.Servers.Concat(dotNext.Servers).Select(static one => one.RequestAsync(new GetAgentRequest()))];
            Array.ForEach(loggers, WaitForQueuedEntries);
            warnings = string.Join(' ', logs.Select(static log =>
                log.Lines.Count(static line => line.StartsWith("Warning: Thread-pool starvation", StringComparison.Ordinal))));
        });

        int alive = (await Task.WhenAll(lists)).Cast<AgentReply>()
            .Sum(static list => list.Members.Count(static member => member.Status == NodeStatus.Alive));
        Console.WriteLine($"warnings: {warnings}, members alive: {alive}");
    }

    private static async Task<LocalCluster> StartAsync(LoggerFactory loggers, Action<RaftServerOptions> configure)
    {
        LocalCluster cluster = new(new() { Loggers = loggers, Configure = configure });
        await cluster.StartAsync();
        await cluster.StabilizeAsync();
        return cluster;
    }

    // The dispatcher's own flush needs the thread pool.
    private static void WaitForQueuedEntries(LoggerFactory loggers)
    {
        ManualResetEventSlim written = new();
        QueuedLoggerFactory.Of(loggers).Dispatcher.Post(written.Set);
        written.Wait();
    }

    // Blocks every thread of the pool until the metric shows enough starvation, and the action has run.
    private static void Starve(Action action)
    {
        ManualResetEventSlim isLongEnough = new();
        ManualResetEventSlim hasEnded = new();
        long starved = 0;
        using MeterListener metrics = new();
        metrics.InstrumentPublished = static (instrument, listener) =>
        {
            if (instrument.Name is "raftsim.threadpool.starvation")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        metrics.SetMeasurementEventCallback<double>((_, seconds, _, _) =>
        {
            if (Interlocked.Add(ref starved, (long)(seconds * 1_000)) >= StarvedMillisecondsInAll)
            {
                isLongEnough.Set();
            }
        });
        metrics.Start();

        for (int item = 0; item < 10_000; item++)
        {
            ThreadPool.QueueUserWorkItem(_ => hasEnded.Wait());
        }

        isLongEnough.Wait();
        action();
        hasEnded.Set();
    }
}
