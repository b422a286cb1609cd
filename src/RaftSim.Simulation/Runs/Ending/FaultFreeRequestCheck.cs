using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Ending;

/// <summary>
/// Sends operator requests to a cluster that has recovered. Under faults, almost any request may time out. Here a request passed
/// to <c>Require</c> has a single correct reply, which must arrive within three quarters of the RPC hold timeout. Other requests
/// are retried until they succeed. Finally the leader is stopped, or servers are removed and rejoin.
/// </summary>
internal sealed class FaultFreeRequestCheck(World world, SkippedChecks skipped) : IChecker
{
    private static readonly Duration _retryInterval = Duration.Milliseconds(250);

    private readonly Draw _draw = Draw.Of(world.Seed, RandomStream.FaultFreeResponses);

    /// <inheritdoc/>
    public string Name => "calm-answers";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; }

    private Duration Bound => Duration.Seconds(60) + world.Delays.Admission + world.Delays.HealthReport;

    /// <summary>Runs the world, and throws <see cref="SimulationFailedException"/> at a wrong reply.</summary>
    public void Check()
    {
        // A disk with a latent fault may be lost when its server stops.
        int[] present = [.. Enumerable.Range(0, world.ServerCount).Where(world.IsPresent)];
        if (present.Length < 2 || present.Any(server => world.At(server).PendingLoss != PendingDiskLoss.None)
            || !world.RunUntil(() => IsStable(present), _retryInterval * 4))
        {
            return;
        }

        HasJudged = true;
        int leader = world.Leader!.Value;
        int[] followers = [.. present.Where(server => server != leader)];
        int follower = followers[_draw.Below(CheckKey.Follower, followers.Length)];
        RequireMembers(leader);
        RequireMembers(follower);
        if (world.Leader == leader && IsStable(present))
        {
            SendNoOpRequests(leader, follower);
            ChangeCluster(
                leader, follower, [.. followers.Where(server => world.Status(leader).Configuration.IsVoter(IdOf(server)))]);
            world.RunUntil(() => IsStable(present), Bound);
        }
    }

    private bool IsStable(int[] present) => world.Leader is int leader
        && world.Status(leader) is { HasCommittedThisTerm: true, TransferTarget.IsNone: true } status
        && status.Configuration.Servers.Length == present.Length
        && Array.TrueForAll(present, server => world.At(server).IsObserved && world.Status(server).Leader == status.Self
            && world.Status(server).Commit == status.LastIndex);

    private ServerId IdOf(int server) => world.Status(server).Self;

    // Followers learn about each other from the leader, which takes some rounds.
    private void RequireMembers(int contacted)
    {
        (ServerId Id, ServerAddress Address, string Node, string Version)[] running =
            [.. Enumerable.Range(0, world.ServerCount).Where(world.IsUp).OrderBy(IdOf).Select(Describe)];
        Retry(
            contacted,
            () => new GetAgentRequest(),
            reply => reply is AgentReply agent && world.Leader is int leader && agent.Leader == world.AddressOf(leader)
                && agent.Members.Where(static one => one.Status == NodeStatus.Alive)
                    .Select(static one => (one.Id, one.Address, one.Node, one.Version)).SequenceEqual(running),
            "show the leader, and exactly the running servers as alive");
        Retry(
            contacted,
            () => new GetRaftConfigurationRequest(Stale: true),
            reply => reply is RaftConfigurationReply config && ListsAllRunning(config),
            "show the running servers in its configuration, with their names");

        bool ListsAllRunning(RaftConfigurationReply config) => Array.TrueForAll(running, server => config.Servers
            .Select(static one => (one.Id, one.Address, one.Node, one.RaftProtocol))
            .Contains((server.Id, server.Address, server.Node, "3")));

        (ServerId, ServerAddress, string, string) Describe(int server)
        {
            ServerOptions options = world.At(server).Options;
            return (IdOf(server), options.Address, $"{options.Name}.{options.Region}", options.Version);
        }
    }

    private void SendNoOpRequests(int leader, int follower)
    {
        List<(SimRequest Request, ServerErrorKind? Error)> contacted = [];
        SendTo(leader, other: follower);
        SendTo(follower, other: leader);
        contacted.ForEach(one => Require(one.Request, one.Error));

        void SendTo(int server, int other)
        {
            (ServerRequest Request, ServerErrorKind? Error)[] requests =
            [
                (new GetRaftConfigurationRequest(Stale: false), null),
                (new GetAutopilotConfigRequest(Stale: false), null),
                (new GetAutopilotHealthRequest(), null),
                (new GetAutopilotExplanationRequest(), null),
                (new JoinRequest([world.AddressOf(other)]), null),
                (new TransferLeadershipRequest(IdOf(leader).Value, null), null),
                (Removal(other) with { OnlyFailed = true }, ServerErrorKind.Refused),
            ];
            contacted.AddRange(requests.Select(one => (world.Request(server, one.Request), one.Error)));
        }
    }

    private void ChangeCluster(int leader, int follower, int[] voters)
    {
        int contacted = _draw.PerMille(CheckKey.TargetsLeader, 500) ? leader : follower;
        switch (_draw.Below(CheckKey.ChangeCluster, 8))
        {
            case 0 or 1 when contacted != leader || voters.Length > 0:
                Leave(contacted, contacted == leader ? follower : leader);
                break;
            case 2 or 3 when voters.Length >= 2 && CanForceLeave(world.At(leader).Options):
                ForceLeave(leader, voters, isAnotherRemoved: contacted == leader);
                break;
            case 4 or 5 when voters.Length >= 2:
                StopAndRestart(voters[0], contacted == voters[0] ? voters[1] : contacted);
                break;
            case var _ when voters.Length > 0:
                Stop(leader);
                break;
        }
    }

    // A request confirms a failure only if it may wait for a whole election timeout.
    private bool CanForceLeave(ServerOptions options)
    {
        bool mayWait = options.ElectionTimeout < options.RpcHoldTimeout && options.ElectionTimeout < options.RequestTimeout;
        return skipped.CanCheck("force-leave", mayWait ? null : "a request expires within one ElectionTimeout");
    }

    private void Stop(int leader)
    {
        ShutDown(leader);
        if (world.Leader is null)
        {
            world.Fail(Name, $"no other server leads when server {leader} has stopped: {world.DescribeServers()}");
        }

        world.Restart(leader);
    }

    private void ShutDown(int server)
    {
        world.Processes.Shutdown(server);
        world.RunUntil(() => !world.IsUp(server), Bound);
    }

    // Another server must detect that this one is down, and then that it is back.
    private void StopAndRestart(int server, int contacted)
    {
        ShutDown(server);
        RequireMembers(contacted);
        bool isRemoved = TryRemovePruned(server, contacted);
        world.Restart(server);
        if (isRemoved)
        {
            Readmit(server, contacted);
        }

        RequireMembers(contacted);
    }

    // A server that autopilot has removed can still be removed permanently, by its id.
    private bool TryRemovePruned(int server, int contacted)
    {
        ServerId id = IdOf(server);
        if (world.Delays.PromotionObstacle is null)
        {
            world.RunFor(world.At(contacted).Options.AutopilotReconcileInterval);
        }

        if (world.Leader is not int leader || !world.Status(leader).Configuration.Absent.Any(pruned => pruned.Id == id))
        {
            return false;
        }

        Retry(contacted, () => new RemoveServerRequest(id.Value, null), static reply => reply is DoneReply,
            $"remove the absent server {server}", tries: 3);
        return true;
    }

    private void Leave(int server, int member)
    {
        world.At(server).RestartsAfterStop = false;
        Require(world.Request(server, new LeaveRequest()));
        world.RunUntil(() => !world.IsUp(server), Bound);
        world.Restart(server);
        Readmit(server, member);
    }

    // Of three voters, a live one can be removed only after the dead one. The dead one's last responses must arrive before the
    // requests, or the leader correctly considers it alive.
    private void ForceLeave(int leader, int[] voters, bool isAnotherRemoved)
    {
        int dead = voters[0];
        int live = voters[1];
        ShutDown(dead);
        world.RunFor(world.At(leader).Options.ElectionTimeout / 4);
        SimRequest? removal = isAnotherRemoved ? world.Request(leader, Removal(live)) : null;
        Retry(
            isAnotherRemoved ? leader : live,
            () => Removal(dead) with { OnlyFailed = true },
            static reply => reply is DoneReply,
            $"force the stopped server {dead} to leave",
            tries: 3);
        world.Restart(dead);
        if (removal is not null)
        {
            Require(removal);
            if (world.Status(leader).Configuration.Servers.Length == 1)
            {
                Require(world.Request(leader, new LeaveRequest()), ServerErrorKind.Refused);
            }

            Readmit(live, leader);
        }

        Readmit(dead, leader);
    }

    // A removed server tries to join only after the failure timeout without leader contact, so the first request may fail.
    private void Readmit(int server, int member)
    {
        (int contacted, int other) = _draw.PerMille(CheckKey.MemberInitiates, 500) ? (member, server) : (server, member);
        Retry(
            contacted,
            () => new JoinRequest([world.AddressOf(other)]),
            reply => reply is JoinReply { Joined: 1, Warning: "" } && world.Leader is int leader
                && world.Status(leader).Configuration.Contains(IdOf(server)),
            $"get server {server} admitted");
    }

    private RemoveServerRequest Removal(int server) => _draw.At(server).PerMille(Draw.OnlyValue, 500)
        ? new RemoveServerRequest(IdOf(server).Value, null)
        : new RemoveServerRequest(null, world.AddressOf(server).Value);

    private void Require(SimRequest request, ServerErrorKind? error = null)
    {
        world.RunUntil(() => request.IsOver, world.At(request.Server).Options.RpcHoldTimeout * 3 / 4);
        if (request.Reply is null or JoinReply { Joined: 0 } || (request.Reply as ErrorReply)?.Kind != error)
        {
            world.Fail(Name, $"without faults, server {request.Server} must reply to {request.Request} with "
                + $"{error?.ToString() ?? "its result"}, but its reply is: {request.Reply?.ToString() ?? "none"}");
        }
    }

    private void Retry(
        int server, Func<ServerRequest> createRequest, Func<ServerReply?, bool> isExpected, string expectation,
        int tries = int.MaxValue)
    {
        Duration end = world.Now + Bound;
        for (int tried = 0; tried < tries && world.Now < end; tried++)
        {
            SimRequest request = world.Request(server, createRequest());
            if (world.RunUntil(() => request.IsOver, Bound) && isExpected(request.Reply))
            {
                return;
            }

            world.RunFor(_retryInterval);
        }

        world.Fail(Name, $"without faults, server {server} does not {expectation}: {world.DescribeServers()}");
    }

    private static class CheckKey
    {
        public const ushort Follower = 1;
        public const ushort TargetsLeader = 2;
        public const ushort ChangeCluster = 3;
        public const ushort MemberInitiates = 4;
    }
}
