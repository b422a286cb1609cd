using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Ending;

/// <summary>
/// Checks that a change of leadership in a fault-free and healthy cluster raises no alarm: the first state of the new leader's
/// autopilot must be healthy, too.
/// </summary>
/// <param name="world">The world; its faults must have ended.</param>
internal sealed class FalseAlarmCheck(World world)
{
    public const string Name = "false-alarms";

    // The contact threshold must be at least this many heartbeat intervals. With a lower one, a healthy server may seem
    // late.
    private const int ThresholdHeartbeatsMin = 3;

    // With a lower limit, the first entries of a new leader may be enough to make a server seem behind.
    private const ulong TrailingLogsMin = 100;
    private static readonly Duration _bound = Duration.Seconds(10);

    // Later appends queue behind a delayed one, so a long delay would be a fault that outlasts this check.
    private static readonly Duration _delayMax = Duration.Milliseconds(100);

    /// <summary>Whether leadership was moved in a healthy cluster.</summary>
    public bool HasChecked { get; private set; }

    /// <summary>Moves leadership, and runs the world until the new leader's autopilot has a state.</summary>
    public void Check()
    {
        LogIndex committed = world.Committed;
        if (world.ServerCount == 1 || !world.RunUntil(() => IsHealthy() && HaveDisksRecovered(committed), _bound))
        {
            return;
        }

        int old = world.Leader!.Value;
        Term term = world.Status(old).Term;

        // The first entry reaches one server a little later than autopilot's first stats request.
        Duration delay = world.Servers[old].Options.AutopilotStateInterval / 20;
        Verdict delayed = Verdict.Delay(delay < _delayMax ? delay : _delayMax);
        Func<int, int, Envelope, Verdict>? rule = world.Network.Rule;
        world.Network.Rule ??= (_, to, envelope) =>
            to == old && envelope.Message is { Kind: ServerMessageKind.Raft, Raft.Kind: RaftMessageKind.Append }
                ? delayed
                : Verdict.Keep;
        SimRequest transfer = world.Request(old, new TransferLeadershipRequest(null, null));
        AutopilotState? first = null;
        bool hasEnded = world.RunUntil(PollTransfer, _bound);
        world.Network.Rule = rule;
        if (hasEnded && first is not null)
        {
            HasChecked = true;
            if (!first.Healthy)
            {
                world.Fail(Name, $"leadership moved from server {old} to server {world.Leader} in a healthy cluster, and the "
                    + $"first state of the new leader is unhealthy: {world.DescribeServers()}");
            }
        }

        bool PollTransfer()
        {
            if (transfer.Reply is ErrorReply)
            {
                return true;
            }

            first = FirstAfter(term);
            return first is not null;
        }
    }

    private bool IsHealthy() => world.Leader is int leader && world.Node(leader).AutopilotState is { Healthy: true }
        && world.Node(leader).State.Autopilot is { MaxTrailingLogs: >= TrailingLogsMin } settings
        && settings.LastContactThreshold >= world.Servers[leader].Options.HeartbeatInterval * ThresholdHeartbeatsMin;

    // A stalled write, or the backoff after a full disk, outlasts its fault. The leader's state may be too old to show that.
    private bool HaveDisksRecovered(LogIndex committed) => Enumerable.Range(0, world.ServerCount)
        .Where(server => world.IsPresent(server) && world.IsUp(server))
        .All(server => !world.Node(server).IsDiskFull && world.Status(server).DurableIndex >= committed);

    private AutopilotState? FirstAfter(Term term) =>
        world.Leader is int leader && world.Status(leader).Term > term ? world.Node(leader).AutopilotState : null;
}
