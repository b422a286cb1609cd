using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Ending;

/// <summary>
/// Sends operator requests to a cluster that has recovered. Under faults, almost any request may time out. Here each one has a
/// single correct reply, which must arrive before the RPC hold timeout. Finally the leader is stopped, or servers are removed and
/// rejoin.
/// </summary>
internal sealed class CalmAnswers(SimWorld world) : IChecker
{
    private static readonly Duration _bound = Duration.Seconds(60);
    private static readonly Duration _askEvery = Duration.Milliseconds(250);

    private readonly Draw _draw = Draw.Of(world.Seed, Concern.CalmAnswers);

    /// <inheritdoc/>
    public string Name => "calm-answers";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; }

    /// <summary>Runs the world, and throws <see cref="SimulationFailedException"/> at a wrong reply.</summary>
    public void Check()
    {
        // A disk with a latent fault is lost when its server stops.
        int[] here = [.. Enumerable.Range(0, world.ServerCount).Where(world.IsHere)];
        if (here.Length < 2 || here.Any(server => world.At(server).Doom != PendingDiskLoss.None)
            || !world.RunUntil(() => IsCalm(here), _askEvery * 4))
        {
            return;
        }

        HasJudged = true;
        int leader = world.Leader!.Value;
        int[] followers = [.. here.Where(server => server != leader)];
        int follower = followers[_draw.Below(CalmKey.Follower, followers.Length)];
        RequireMembers(leader);
        RequireMembers(follower);
        if (world.Leader == leader && IsCalm(here))
        {
            AskWithoutEffect(leader, follower);
            Change(leader, follower, [.. followers.Where(server => world.Status(leader).Configuration.IsVoter(IdOf(server)))]);
            world.RunUntil(() => IsCalm(here), _bound);
        }
    }

    private bool IsCalm(int[] here) => world.Leader is int leader
        && world.Status(leader) is { HasCommittedThisTerm: true, TransferTarget.IsNone: true } status
        && status.Configuration.Servers.Length == here.Length
        && Array.TrueForAll(here, server => world.At(server).IsObserved && world.Status(server).Leader == status.Self
            && world.Status(server).Commit == status.LastIndex);

    private ServerId IdOf(int server) => world.Status(server).Self;

    // Followers learn about each other from the leader, which takes some rounds.
    private void RequireMembers(int asked)
    {
        (ServerId Id, ServerAddress Address, string Node, string Version)[] running =
            [.. Enumerable.Range(0, world.ServerCount).Where(world.IsUp).OrderBy(IdOf).Select(Describe)];
        Repeat(
            asked,
            () => new GetAgentRequest(),
            reply => reply is AgentReply agent && world.Leader is int leader && agent.Leader == world.AddressOf(leader)
                && agent.Members.Where(static one => one.Status == NodeStatus.Alive)
                    .Select(static one => (one.Id, one.Address, one.Node, one.Version)).SequenceEqual(running),
            "show the leader, and exactly the running servers as alive");
        Repeat(
            asked,
            () => new GetRaftConfigurationRequest(Stale: true),
            reply => reply is RaftConfigurationReply shown && Array.TrueForAll(running, server => shown.Servers.Any(one =>
                (one.Id, one.Address, one.Node, one.RaftProtocol) == (server.Id, server.Address, server.Node, "3"))),
            "show the running servers in its configuration, with their names");

        (ServerId, ServerAddress, string, string) Describe(int server)
        {
            ServerOptions options = world.At(server).Options;
            return (IdOf(server), options.Address, $"{options.Name}.{options.Region}", options.Version);
        }
    }

    private void AskWithoutEffect(int leader, int follower)
    {
        List<(SimRequest, ServerErrorKind?)> asked = [];
        foreach ((int server, int other) in (ReadOnlySpan<(int, int)>)[(leader, follower), (follower, leader)])
        {
            (ServerRequest, ServerErrorKind?)[] requests =
            [
                (new GetRaftConfigurationRequest(Stale: false), null),
                (new GetAutopilotConfigRequest(Stale: false), null),
                (new GetAutopilotHealthRequest(), null),
                (new GetAutopilotExplanationRequest(), null),
                (new JoinRequest([world.AddressOf(other)]), null),
                (new TransferLeadershipRequest(IdOf(leader).Value, null), null),
                (Removal(other) with { OnlyFailed = true }, ServerErrorKind.Refused),
            ];
            asked.AddRange(requests.Select(one => (world.Request(server, one.Item1), one.Item2)));
        }

        asked.ForEach(one => Require(one.Item1, one.Item2));
    }

    private void Change(int leader, int follower, int[] voters)
    {
        int asked = _draw.PerMille(CalmKey.AsksLeader, 500) ? leader : follower;
        switch (_draw.Below(CalmKey.Change, 8))
        {
            case 0 or 1 when asked != leader || voters.Length > 0:
                Leave(asked, asked == leader ? follower : leader);
                break;
            case 2 or 3 when voters.Length >= 2:
                ForceOut(leader, voters, isAnotherRemoved: asked == leader);
                break;
            case 4 or 5 when voters.Length >= 2:
                Miss(voters[0], asked == voters[0] ? voters[1] : asked);
                break;
            case var _ when voters.Length > 0:
                Stop(leader);
                break;
        }
    }

    private void Stop(int leader)
    {
        ShutDown(leader);
        if (world.Leader is null)
        {
            world.Fail(Name, $"no other server leads when server {leader} has stopped: {Liveness.Describe(world)}");
        }

        world.Restart(leader);
    }

    private void ShutDown(int server)
    {
        world.Shutdown(server);
        world.RunUntil(() => !world.IsUp(server), _bound);
    }

    // Another server must detect that this one is down, and then that it is back.
    private void Miss(int server, int asked)
    {
        ShutDown(server);
        RequireMembers(asked);
        bool isGivenUp = TryGiveUp(server, asked);
        world.Restart(server);
        if (isGivenUp)
        {
            Readmit(server, asked);
        }

        RequireMembers(asked);
    }

    // A server that autopilot has removed can still be removed permanently, by its id.
    private bool TryGiveUp(int server, int asked)
    {
        ServerId id = IdOf(server);
        world.RunFor(world.At(asked).Options.AutopilotReconcileInterval);
        if (world.Leader is not int leader || !world.Status(leader).Configuration.Absent.Any(absent => absent.Id == id))
        {
            return false;
        }

        Repeat(asked, () => new RemoveServerRequest(id.Value, null), static reply => reply is DoneReply,
            $"remove the absent server {server}", tries: 3);
        return true;
    }

    private void Leave(int server, int member)
    {
        world.At(server).ReturnsAfterStop = false;
        Require(world.Request(server, new LeaveRequest()));
        world.RunUntil(() => !world.IsUp(server), _bound);
        world.Restart(server);
        Readmit(server, member);
    }

    // Of three voters, a live one can be removed only after the dead one. The dead one's last responses must arrive before the
    // requests, or the leader correctly considers it alive.
    private void ForceOut(int leader, int[] voters, bool isAnotherRemoved)
    {
        (int dead, int live) = (voters[0], voters[1]);
        ShutDown(dead);
        world.RunFor(world.At(leader).Options.ElectionTimeout / 4);
        SimRequest? removal = isAnotherRemoved ? world.Request(leader, Removal(live)) : null;
        Repeat(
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
        (int asked, int other) = _draw.PerMille(CalmKey.Invites, 500) ? (member, server) : (server, member);
        Repeat(
            asked,
            () => new JoinRequest([world.AddressOf(other)]),
            reply => reply is JoinReply { Joined: 1, Warning: "" } && world.Leader is int leader
                && world.Status(leader).Configuration.Contains(IdOf(server)),
            $"get server {server} admitted");
    }

    private RemoveServerRequest Removal(int server) => _draw.At(server).PerMille(Draw.OnlyValue, 500)
        ? new RemoveServerRequest(IdOf(server).Value, null)
        : new RemoveServerRequest(null, world.AddressOf(server).Value);

    private void Require(SimRequest request, ServerErrorKind? refusal = null)
    {
        world.RunUntil(() => request.IsOver, world.At(request.Server).Options.RpcHoldTimeout * 3 / 4);
        if (request.Reply is null or JoinReply { Joined: 0 } || (request.Reply as ErrorReply)?.Kind != refusal)
        {
            world.Fail(Name, $"without faults, server {request.Server} must reply to {request.Request} with "
                + $"{refusal?.ToString() ?? "its result"}, but its reply is: {request.Reply?.ToString() ?? "none"}");
        }
    }

    private void Repeat(
        int server, Func<ServerRequest> make, Func<ServerReply?, bool> isRight, string what, int tries = int.MaxValue)
    {
        for (Duration end = world.Now + _bound; world.Now < end && tries-- > 0; world.RunFor(_askEvery))
        {
            SimRequest request = world.Request(server, make());
            if (world.RunUntil(() => request.IsOver, _bound) && isRight(request.Reply))
            {
                return;
            }
        }

        world.Fail(Name, $"without faults, server {server} does not {what}: {Liveness.Describe(world)}");
    }

    private static class CalmKey
    {
        public const ushort Follower = 1;
        public const ushort AsksLeader = 2;
        public const ushort Change = 3;
        public const ushort Invites = 4;
    }
}
