using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>
/// What the steps for an <see cref="InstrumentedCluster"/> share. They react to events at once, and not at a tick.
/// </summary>
internal sealed class StepContext(ScheduleRun run)
{
    public const int LongMilliseconds = 300;

    public ScheduleRun Run => run;

    public InstrumentedCluster Cluster { get; } = (InstrumentedCluster)run.Cluster;

    public int[] All => [.. Enumerable.Range(0, Cluster.Count)];

    public static FaultStep Step(string code, Func<StepContext, Task> action) => new(code, run => action(new(run)));

    /// <summary>Waits for an event that need not happen.</summary>
    public static async Task WaitAtMostAsync(Task happened, int milliseconds) =>
        await happened.WaitAsync(TimeSpan.FromMilliseconds(milliseconds)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public Task NextWriteAsync(int milliseconds)
    {
        TaskCompletionSource next = new(TaskCreationOptions.RunContinuationsAsynchronously);
        run.History.Acknowledged = () => next.TrySetResult();
        return WaitAtMostAsync(next.Task, milliseconds);
    }

    public Task WriteAsync(int server) => WaitAtMostAsync(SendAsync(server, SumMachine.Add(1)), LongMilliseconds);

    public Task<ServerReply?> SendAsync(int server, ServerRequest request)
    {
        TaskCompletionSource<ServerReply?> response = new(TaskCreationOptions.RunContinuationsAsynchronously);
        run.History.Send(server, request, response.SetResult);
        return response.Task;
    }

    public void RefuseStreams(int one, int other)
    {
        Cluster.Link(one, other).RefuseStreams();
        Cluster.Link(other, one).RefuseStreams();
    }

    /// <summary>Crashes servers at one moment, with all that they have sent and that has not arrived.</summary>
    public Task LoseAsync(int[] servers)
    {
        foreach (int server in servers)
        {
            run.Partition([server]);
            Array.ForEach(All, other => RefuseStreams(server, other));
        }

        return Task.WhenAll(servers.Select(run.CrashAsync));
    }
}
