using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Ending;

/// <summary>
/// Exercises a service of a <see cref="TallyMachine"/> at the end of a run, where no fault excuses a wrong or late outcome. The
/// servers still have the logs, snapshots and memberships that the faults have left.
/// </summary>
internal abstract class ServiceCheck(World world) : IChecker
{
    // Some checks cost much memory or time for each server.
    private const int ServersMax = 15;

    /// <inheritdoc/>
    public abstract string Name { get; }

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; }

    // A server that autopilot removes while it restarts needs several autopilot rounds to return.
    private Duration Bound => Duration.Seconds(180) + world.Delays.Promotion + world.Delays.Reply;

    protected static Duration PollInterval => Duration.Milliseconds(100);

    protected World World => world;

    /// <summary>The servers that belong to the cluster.</summary>
    protected int[] Members { get; private set; } = [];

    /// <summary>Runs the world, and throws <see cref="SimulationFailedException"/> at a wrong outcome.</summary>
    public void Run()
    {
        // A disk with a latent fault may be lost when its server stops.
        Members = [.. Enumerable.Range(0, world.ServerCount).Where(world.IsPresent)];
        if (Members.Length <= ServersMax
            && Array.TrueForAll(Members, server => world.At(server).PendingLoss == PendingDiskLoss.None)
            && Await(IsStable, PollInterval * 50))
        {
            HasJudged = true;
            Run(world.Leader!.Value);
        }
    }

    protected abstract void Run(int leader);

    protected bool IsStable() => world.Leader is int leader
        && world.Status(leader) is { HasCommittedThisTerm: true, TransferTarget.IsNone: true } status
        && status.Configuration.Servers.Length == Members.Length
        && Array.TrueForAll(Members, server => world.At(server).IsObserved && world.Status(server).Leader == status.Self
            && status.Configuration.Contains(world.Status(server).Self)
            && world.Node(server).Consensus!.Status.Applied == status.LastIndex);

    protected TallyServices ServicesOf(int server) => TallyServices.Of(world.StateMachine(server))!;

    /// <summary>Returns a command that no client has sent before.</summary>
    protected ProposeRequest NewCommand() => new(Encoding.UTF8.GetBytes($"check {world.Requests.Count}"));

    /// <summary>Sends a command through a server until it succeeds.</summary>
    protected CommandReply Write(int server, ReadOnlyMemory<byte>? command = null) => (CommandReply)Retry(
        server, () => command is { } payload ? new ProposeRequest(payload) : NewCommand(), static reply => reply is CommandReply);

    /// <summary>Retries a request until the server returns the expected reply, and returns that reply.</summary>
    protected ServerReply Retry(int server, Func<ServerRequest> create, Func<ServerReply?, bool> isExpected)
    {
        SimRequest? sent = null;
        Duration end = world.Now + Bound;
        while (world.Now < end)
        {
            world.Addresses.RepairPeerLists();
            if (world.IsUp(server))
            {
                sent = world.Request(server, create());
                if (world.RunUntil(() => sent.IsOver, Bound) && isExpected(sent.Reply))
                {
                    return sent.Reply!;
                }
            }

            world.RunFor(PollInterval);
        }

        world.Fail(Name, $"for {Bound} without faults, server {server} gives no correct reply to {sent?.Request}; the last one "
            + $"was {sent?.Reply?.ToString() ?? "none"}: {world.DescribeServers()}");
        return null!;
    }

    /// <summary>Polls a condition after every <see cref="PollInterval"/>, and returns whether it became true in time.</summary>
    protected bool Await(Func<bool> condition, Duration bound)
    {
        Duration end = world.Now + bound;
        while (!condition())
        {
            if (world.Now >= end)
            {
                return false;
            }

            world.RunFor(PollInterval);
        }

        return true;
    }

    protected void Require(bool condition, string message)
    {
        if (!condition)
        {
            world.Fail(Name, message);
        }
    }
}
