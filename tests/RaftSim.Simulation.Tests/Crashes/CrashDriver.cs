using System.Globalization;
using System.Text;
using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Crashes;

/// <summary>
/// The steps of scripts for servers that may crash at any moment. Lost requests are repeated, and slow ones are
/// awaited.
/// </summary>
internal sealed class CrashDriver(SimWorld world)
{
    // Longer pauses between two attempts would waste the time of an election and several rounds of autopilot, and
    // shorter ones would flood the servers.
    private static readonly Duration _gap = Duration.Milliseconds(200);

    private ulong _acknowledged;
    private ulong _asked;

    /// <summary>The world.</summary>
    public SimWorld World { get; } = world;

    /// <summary>
    /// Creates a fault-free world with few heartbeats and a fast autopilot, so that scenarios are short. Commands are long
    /// and segments are short.
    /// </summary>
    public static SimWorld Make(int servers, Func<ServerOptions, ServerOptions>? change = null)
    {
        change ??= options => options;
        return new SimWorld(seed: 77, servers, new SimOptions
        {
            Configure = (_, options) => change(options with
            {
                HeartbeatInterval = Duration.Milliseconds(250),
                AutopilotStateInterval = Duration.Milliseconds(500),
                AutopilotReconcileInterval = Duration.Seconds(1),
                InitialAutopilot = AutopilotConfig.Default with
                {
                    LastContactThreshold = Duration.Seconds(1),
                    ServerStabilizationTime = Duration.Seconds(1),
                },
            }),
        });
    }

    /// <summary>Waits until a condition holds.</summary>
    public void Await(Func<bool> condition, string what) => World.Await(condition, what);

    /// <summary>Waits for a leader that is ready, and returns its number.</summary>
    public int Leader() => World.AwaitLeader();

    /// <summary>Waits for a different leader than the given one, and returns its number.</summary>
    public int LeaderOtherThan(int old) => World.AwaitLeaderOtherThan(old);

    /// <summary>Waits for a leader, and returns the number of a follower.</summary>
    public int Follower() => World.Next(Leader());

    /// <summary>Sends a request to the current leader repeatedly until a condition holds.</summary>
    public void RetryUntil(Func<bool> condition, Func<ServerRequest> request, string what)
    {
        Duration askedAt = World.Now - _gap;
        SimRequest? made = null;
        Await(
            () =>
            {
                if (condition())
                {
                    return true;
                }

                if (made is not { IsOver: false } && World.Now - askedAt >= _gap && World.Leader is int leader)
                {
                    askedAt = World.Now;
                    made = World.Request(leader, request());
                }

                return condition();
            },
            what);
    }

    /// <summary>
    /// Sends a request to the current leader until it returns the expected kind of reply, and returns that reply.
    /// </summary>
    /// <typeparam name="TReply">The expected kind of reply.</typeparam>
    public TReply Ask<TReply>(ServerRequest request, Func<TReply, bool>? isWanted = null)
        where TReply : ServerReply
    {
        int first = World.Requests.Count;
        TReply? found = null;
        RetryUntil(
            () =>
            {
                for (int i = first; i < World.Requests.Count && found is null; i++)
                {
                    found = World.Requests[i].Reply is TReply reply && (isWanted is null || isWanted(reply)) ? reply : null;
                }

                return found is not null;
            },
            () => request,
            $"an answer to {request}");
        return found!;
    }

    /// <summary>Commits the given number of commands, one after another.</summary>
    public void Write(int count = 1, int bytes = 16)
    {
        for (int i = 0; i < count; i++)
        {
            Ask<CommandReply>(new ProposeRequest(Payload(bytes)));
            _acknowledged++;
        }
    }

    /// <summary>Sends many commands to the leader at once, and repeats lost ones until all have been committed.</summary>
    public void Batch(int count, int bytes = 16)
    {
        int leader = Leader();
        SimRequest[] made = [.. Enumerable.Range(0, count).Select(_ => World.Propose(leader, Payload(bytes)))];
        Await(() => made.All(request => request.IsOver), "the batch is over");
        int done = made.Count(request => request.Reply is CommandReply);
        _acknowledged += (ulong)done;
        Write(count - done, bytes);
    }

    /// <summary>Sends commands to a server that may be unable to commit them.</summary>
    public void Begin(int server, int count, int bytes = 16)
    {
        for (int i = 0; i < count && World.IsUp(server); i++)
        {
            World.Propose(server, Payload(bytes));
        }
    }

    /// <summary>Waits until a running server has everything that is committed.</summary>
    public void AwaitCaughtUp(int server) =>
        Await(() => World.IsUp(server) && World.Status(server).Commit == World.Committed, $"server {server} has caught up");

    /// <summary>Waits until every server has a snapshot that ends at or after an index.</summary>
    public void AwaitSnapshots(LogIndex index) => Await(
        () => Enumerable.Range(0, World.ServerCount).All(server => World.Status(server).Snapshot.Index >= index),
        $"snapshots from {index} on");

    /// <summary>Restarts and reconnects all servers, and waits until every acknowledged command is on all of them.</summary>
    public void End()
    {
        World.Heal();
        for (int server = 0; server < World.ServerCount; server++)
        {
            World.Restart(server);
        }

        Await(
            () => Enumerable.Range(0, World.ServerCount).All(
                server => World.IsUp(server) && World.Tally(server) >= _acknowledged),
            $"{_acknowledged} acknowledged commands everywhere");
    }

    private byte[] Payload(int bytes)
    {
        string number = (++_asked).ToString(CultureInfo.InvariantCulture);
        return Encoding.UTF8.GetBytes(number.PadRight(bytes, '.'));
    }
}
