using FsCheck;
using FsCheck.Fluent;
using RaftSim.Server;
using RaftSim.Testing;
using static RaftSim.Integration.Tests.Faults.StepContext;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Steps that aim at the ways in which DotNext alone would lose an acknowledged write.</summary>
internal static class ReplicationSteps
{
    public static Gen<FaultStep> AnyRefuse => Gen.Choose(0, 4).Zip(Gen.Choose(0, 4), Refuse);

    public static Gen<FaultStep> AnyCrashAll =>
        Gen.Frequency((2, Gen.Constant(FaultStep.Leader)), (1, Gen.Choose(0, 4))).Select(CrashAll);

    public static Gen<FaultStep> AnyLoseMinority => Gen.Choose(0, 3).Select(LoseMinority);

    public static Gen<FaultStep> AnyOvertake => Gen.Choose(0, 3).Select(Overtake);

    /// <summary>The streams between two servers break, and new ones are refused.</summary>
    public static FaultStep Refuse(int one, int other) => Step($"Refuse({one}, {other})", context =>
    {
        context.RefuseStreams(context.Run.Resolve(one), context.Run.Resolve(other));
        return Task.CompletedTask;
    });

    /// <summary>All servers crash right after an acknowledged write, and all except one return at once.</summary>
    public static FaultStep CrashAll(int away) => Step($"CrashAll({away})", async context =>
    {
        // The followers hear later that it is committed.
        Array.ForEach(context.All, one => Array.ForEach(context.All, other => context.Run.SetLatency(one, other, 20)));
        await context.NextWriteAsync(LongMilliseconds);
        int absent = context.Run.Resolve(away);
        await context.LoseAsync(context.All);
        context.Cluster.Heal();
        await Task.WhenAll(context.All.Except([absent]).Select(context.Run.StartAsync));
    });

    /// <summary>
    /// A follower gets a snapshot while only one other hears from the leader. That one and the leader, which alone have all
    /// entries, then crash.
    /// </summary>
    public static FaultStep LoseMinority(int follower) => WithLaggingFollower(
        $"LoseMinority({follower})", follower, static async (context, leader, behind, others) =>
        {
            // Less than half of the election timeout of large clusters, so that their leaders keep leading.
            Task restored = SnapshotsAsync(
                context, behind, 1, () => context.Cluster.Link(leader, behind).Latency = TimeSpan.FromMilliseconds(130));
            context.Cluster.Heal();
            Array.ForEach(others[1..], other => context.Cluster.Block(leader, other));
            await context.WriteAsync(leader);
            await context.LoseAsync([leader, others[0]]);
            context.Run.Clients.IsPaused = false;
            context.Cluster.Heal();
            await restored;
        });

    /// <summary>
    /// A write reaches a follower after the message that repeats it and adds another one. Then the leader is isolated. The third
    /// server has a snapshot to install all the time, so that neither write is committed earlier.
    /// </summary>
    public static FaultStep Overtake(int follower) => WithLaggingFollower(
        $"Overtake({follower})", follower, static async (context, leader, behind, others) =>
        {
            Task second = Task.CompletedTask;
            Task restored = SnapshotsAsync(context, behind, 1, () =>
            {
                context.Cluster.Block(leader, behind);
                second = context.WriteAsync(leader);
            });
            context.Cluster.Heal();
            FaultyLink link = context.Cluster.Link(leader, others[0]);
            link.Interceptor = new Overtaking(link);
            Task first = context.WriteAsync(leader);
            await restored;
            await Task.WhenAll(first, second);
            context.Run.Partition([leader]);
            context.Run.Clients.IsPaused = false;
            await context.Run.WaitAsync(LongMilliseconds);
        });

    // Lets a follower fall behind until it needs a snapshot. Then the clients pause, so that it is known what the leader sends.
    private static FaultStep WithLaggingFollower(string code, int follower, Func<StepContext, int, int, int[], Task> action) =>
        Step(code, async context =>
        {
            if (context.Cluster.Leader is not int leader)
            {
                return;
            }

            int[] followers = [.. context.All.Except([leader])];
            int behind = followers[follower % followers.Length];
            context.Cluster.Heal();

            // Not blocked: what the leader asks of it would wait, and be answered too late to matter.
            Array.ForEach(context.All, other => context.RefuseStreams(behind, other));
            await SnapshotsAsync(context, leader, 2, static () => { });
            context.Run.Clients.IsPaused = true;
            await context.Run.WaitAsync(40);
            await action(context, leader, behind, [.. followers.Except([behind])]);
        });

    // Waits until a server has taken or installed snapshots, but not for ever.
    private static async Task SnapshotsAsync(StepContext context, int server, int count, Action done)
    {
        TaskCompletionSource enough = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable subscription = context.Cluster.Nodes.Subscribe((about, raised) =>
        {
            if (about == context.Cluster.Nodes.Servers[server] && raised.Kind == ServerEventKind.Snapshot
                && Interlocked.Decrement(ref count) == 0)
            {
                done();
                enough.TrySetResult();
            }
        });
        await WaitAtMostAsync(enough.Task, 4 * LongMilliseconds);
    }

    // Holds the data of the open streams until a later one has three responses: to its greeting, to the empty probe that follows
    // a failed request, and to a message with entries. After that, nothing else arrives.
    private sealed class Overtaking(FaultyLink link) : IStreamInterceptor
    {
        private readonly TaskCompletionSource _overtaken = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly int _lastHeld = link.StreamCount;
        private int _responsesLeft = 3;

        public Task Released => _overtaken.Task;

        public bool Holds(int stream) => stream <= _lastHeld && !Released.IsCompleted;

        public void Responded(int stream)
        {
            if (stream > _lastHeld && Interlocked.Decrement(ref _responsesLeft) == 0)
            {
                link.Block();
                Release();
            }
        }

        public void Release() => _overtaken.TrySetResult();
    }
}
