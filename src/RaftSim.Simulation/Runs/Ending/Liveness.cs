using System.Text;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Ending;

/// <summary>
/// Checks that a world recovers after its faults. Within bounds of virtual time there must be a leader, every server must accept
/// a command and get it committed, every request must get a reply, and every server must have the full log. Every server must be
/// a voter in the configurations of all servers, and alive in the leader's view. With zones, read replicas or several versions,
/// the voters must be those that the autopilot's policy wants.
/// </summary>
/// <param name="world">The world; its faults must have ended.</param>
/// <param name="skipped">Gets the checks that the settings prevent.</param>
/// <param name="autopilot">Knows how many voters autopilot wants; <see langword="null"/> if nothing has tracked that.</param>
internal sealed class Liveness(World world, SkippedChecks skipped, AutopilotModel? autopilot)
{
    private static readonly Duration _backlogBound = Duration.Seconds(300);

    private readonly RecoveryDelays _delays = world.Delays;
    private readonly VoterPolicyCheck _policy = new(world, autopilot);
    private readonly FalseAlarmCheck _alarms = new(world);

    private const int StabilityTries = 3;

    // The index of the first request that may still be pending.
    private int _firstPending;
    private bool _expectsPromotions;

    private static readonly Duration _pollInterval = Duration.Milliseconds(1);

    public const string Name = "liveness";

    /// <summary>Whether there was an upgrade that had to complete.</summary>
    public bool HasCheckedUpgrade { get; private set; }

    /// <summary>Whether leadership has moved in a healthy cluster.</summary>
    public bool HasCheckedAlarms => _alarms.HasChecked;

    /// <summary>Whether there were zones.</summary>
    public bool HasCheckedZones => _policy.HasCheckedZones;

    /// <summary>False if the settings keep a server out of the cluster.</summary>
    public bool HasAllServers { get; private set; } = true;

    /// <summary>Runs the world until every condition has held. Fails the world when one does not hold in time.</summary>
    public void Check()
    {
        Require(HasLeader, LeaderBound, "no leader has committed an entry of its term");
        foreach (int server in Servers)
        {
            Probe(server);
        }

        if (Servers.Where(IsLockedOut).ToArray() is [int lockedOut, ..])
        {
            HasAllServers = skipped.CanCheck($"the return of s{lockedOut}, and what follows it", _delays.AdmissionObstacle);
        }

        // A pending request may be a removal, which would change the voter set that is checked next.
        RequireReplies();
        if (HasAllServers && world.Options.ChecksClusterLiveness)
        {
            CheckMembership();
        }
    }

    private void CheckMembership()
    {
        _expectsPromotions = skipped.CanCheck("which servers vote and lead", _delays.PromotionObstacle);
        RequireVoters("not every server has exactly the expected servers as voters");
        if (skipped.CanCheck("the final health report", _delays.HealthReportObstacle))
        {
            Require(AllAlive, StatusBound, "the leader does not consider every server alive");
            RequireVersionsReported();
        }

        Require(AllCaughtUp, CatchUpBound, "not every server has all committed entries");
        if (_expectsPromotions)
        {
            RequireStableVoters();
            RequirePreferredLeader();
        }

        _alarms.Check();
        Transfer();
        RequireReplies();
        if (world.Membership.IsHeterogeneous)
        {
            RequireVoters("the voters changed after a leadership transfer");
        }
    }

    private IEnumerable<int> Servers => Enumerable.Range(0, world.ServerCount).Where(world.IsPresent);

    // Ten times the longest election timeout, because votes may split repeatedly.
    private Duration LeaderBound => Duration.Seconds(20) + _delays.Election;

    private Duration ProbeBound => Duration.Seconds(30) + _delays.Admission + _delays.Reply;

    // Detecting a failure, removing a server's former identity, joining, stabilizing and promoting take several rounds
    // of autopilot each.
    private Duration MembershipBound => Duration.Seconds(180) + _delays.Promotion;

    // The next announcement and the next health reports take a few seconds.
    private Duration StatusBound => Duration.Seconds(30) + _delays.HealthReport;

    private Duration CatchUpBound => Duration.Seconds(60) + _delays.Election;

    private Duration ReplyBound => Duration.Seconds(30) + _delays.Reply;

    // A member with a lost disk or address that never counts as failed keeps out its successor. Any missing server may be that
    // successor.
    private bool IsLockedOut(int server)
    {
        if (world.Leader is not int leader || !RecoveryDelays.IsEndless(world.At(leader).Options.FailureTimeout))
        {
            return false;
        }

        ConfiguredServer[] members = world.Status(leader).Configuration.Servers.ToArray();
        bool hasLostMember = members.Any(member => !Servers.Any(one => Is(member, one)));
        return !members.Any(member => Is(member, server)) && (hasLostMember || HasMissedRemoval(server, leader));

        bool Is(ConfiguredServer member, int one) => member.Disk == world.DiskOf(one) && member.Address == world.AddressOf(one);
    }

    // Such a server acts on a request to join only after the failure timeout. A leader admits it unasked only as an initial peer.
    private bool HasMissedRemoval(int server, int leader) =>
        world.Status(server).Configuration.Contains(world.Status(server).Self)
        && !world.At(leader).Options.Peers.Any(peer => peer.Address == world.AddressOf(server));

    private void RequireVoters(string message)
    {
        if (Await(VotersAreCorrect, MembershipBound))
        {
            return;
        }

        (string name, string reason) =
            world.Membership.IsHeterogeneous && _expectsPromotions ? _policy.FindViolation() : ("", "");
        world.Fail(
            name.Length > 0 ? name : Name,
            $"{MembershipBound.Rounded()} after all faults ended, {(reason.Length > 0 ? reason : message)}: "
            + world.DescribeServers());
    }

    private void RequireVersionsReported()
    {
        if (!Await(() => _policy.MetadataError().Length == 0, StatusBound))
        {
            world.Fail(ExpectedChange.Upgrade,
                $"{StatusBound.Rounded()} after all faults ended, {_policy.MetadataError()}: {world.DescribeServers()}");
        }

        HasCheckedUpgrade = _expectsPromotions && (world.Versions.IsUpgraded || world.Options.Newcomers > 0);
    }

    // Requires that a correct voter set does not change again: the policy must not oscillate. Only a delayed request for a
    // removal may interfere, so there are several tries.
    private void RequireStableVoters()
    {
        for (int tries = 0; world.Membership.IsHeterogeneous && tries < StabilityTries; tries++)
        {
            world.RunFor(world.Servers[0].Options.AutopilotReconcileInterval * 2);
            if (VotersAreCorrect())
            {
                return;
            }

            RequireVoters("the set of voters does not stay correct");
        }

        if (world.Membership.IsHeterogeneous)
        {
            world.Fail(Name,
                $"the set of voters became correct {StabilityTries} times, but changed again each time: "
                + world.DescribeServers());
        }
    }

    // A hold or a backoff lasts up to 32 rounds, and each leader on the way may have one.
    private void RequirePreferredLeader()
    {
        if (!IsLeaderPreferred())
        {
            Duration wait = (world.Servers[0].Options.AutopilotReconcileInterval * 32) + StatusBound + _delays.Stabilization;
            Require(IsLeaderPreferred, wait * world.ServerCount, "the voter with the highest priority does not lead");
        }
    }

    // An upgrade may keep leadership from a voter of another version.
    private bool IsLeaderPreferred()
    {
        if (Servers.DistinctBy(PriorityOf).Count() == 1)
        {
            return true;
        }

        return world.Leader is int leader && world.Node(leader).AutopilotState is { Upgrade: { } upgrade }
            && !Servers.Any(server => PriorityOf(server) > PriorityOf(leader) && VotesOn(upgrade.Target, server));

        bool VotesOn(UpgradeSide side, int server) => side.Voters.Contains(world.Status(server).Self);
        int PriorityOf(int server) => ReferenceRules.PriorityOf(world.At(server).Options.Meta);
    }

    // Requires that leadership moves to the requested server in one election while the leader is overloaded. Retried transfer
    // requests must do no harm. A delayed removal may interfere; the removed server must then join again and be promoted again.
    private void Transfer()
    {
        if (world.ServerCount == 1 || (world.Leader is int only && world.Status(only).Configuration.VoterCount == 1))
        {
            return;
        }

        TransferUnderLoad transfer = new(world);
        bool PollTransfer() => transfer.TryTransfer() || (transfer.IsRefused && !VotersAreCorrect());
        bool TryMoveLeadership() => world.RunUntil(PollTransfer, LeaderBound) && transfer.TryTransfer();
        while (!TryMoveLeadership())
        {
            if (VotersAreCorrect())
            {
                world.Fail(Name, $"leadership did not move in one election within {LeaderBound.Rounded()}: {transfer.Reply}");
            }

            Require(VotersAreCorrect, MembershipBound, "after a late removal not every server votes again");
        }
    }

    private void Probe(int server)
    {
        SimRequest? probe = null;
        bool succeeded = Await(
            () =>
            {
                // The server may still fail because of an earlier fault, and restart. Then the probe is retried.
                bool hasFailed = probe is { IsOver: true, Reply: not CommandReply };
                if (world.IsUp(server) && (probe is null || hasFailed))
                {
                    probe = world.Call(server, new ProposeRequest(Encoding.UTF8.GetBytes($"probe {world.Requests.Count}")));
                }

                return probe?.Reply is CommandReply || (hasFailed && IsLockedOut(server));
            },
            ProbeBound);
        if (!succeeded)
        {
            string reply = probe?.Reply?.ToString() ?? $"the last one has no reply: {world.DescribeServers()}";
            world.Fail(Name, $"no command succeeded through server {server} within {ProbeBound.Rounded()}: {reply}");
        }
    }

    private void Require(Func<bool> condition, Duration bound, string message)
    {
        if (!Await(condition, bound))
        {
            world.Fail(Name, $"{bound.Rounded()} after all faults ended, {message}: {world.DescribeServers()}");
        }
    }

    // Extends the bound while logs grow, because the cluster first works off the backlog of the faults, perhaps slowly.
    // A second, longer bound limits the whole wait. A new leader appends an entry, and may restart the failure timeout.
    private bool Await(Func<bool> condition, Duration bound)
    {
        Duration next = world.Now;
        Duration end = world.Now + _backlogBound + (_delays.Admission * world.ServerCount);
        ulong before;
        do
        {
            before = Progress();
            if (world.RunUntil(Holds, bound))
            {
                return true;
            }
        }
        while (Progress() > before && world.Now < end);

        return false;

        // With hundreds of servers, evaluating the condition after each event would take longer than the events themselves.
        bool Holds()
        {
            if (world.Now < next)
            {
                return false;
            }

            next = world.Now + _pollInterval;
            world.Addresses.RepairPeerLists();
            return condition();
        }
    }

    private ulong Progress()
    {
        ulong progress = world.Committed.Value;
        for (int server = 0; server < world.ServerCount; server++)
        {
            progress += world.Status(server).DurableIndex.Value;
        }

        return progress;
    }

    private bool HasLeader() => world.Leader is int leader && world.Status(leader).HasCommittedThisTerm;

    // Returns whether all servers are voters in the configuration of every server, not just in the leader's.
    private bool VotersAreCorrect()
    {
        if (world.Membership.IsHeterogeneous || !_expectsPromotions)
        {
            return _policy.RemoveRetiredAndCheck(_expectsPromotions);
        }

        // The leader's configuration is checked first, because that is fast and usually enough to return false.
        if (world.Leader is not int leader || world.Status(leader).Configuration.VoterCount != world.ServerCount)
        {
            return false;
        }

        ConfiguredServer[] all =
        [
            .. Enumerable.Range(0, world.ServerCount).Select(server => new ConfiguredServer(
                world.Status(server).Self, world.AddressOf(server), world.DiskOf(server), Suffrage.Voter, LogIndex.Zero)),
        ];
        for (int server = 0; server < world.ServerCount; server++)
        {
            if (!world.IsUp(server) || !HasExactly(world.Status(server).Configuration, all))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Returns whether a configuration contains exactly these servers, with the same addresses, disks and suffrage.
    /// </summary>
    internal static bool HasExactly(Configuration configuration, ReadOnlySpan<ConfiguredServer> servers)
    {
        foreach (ConfiguredServer server in servers)
        {
            if (!configuration.TryFind(server.Id, out ConfiguredServer member)
                || (member.Address, member.Disk, member.Suffrage) != (server.Address, server.Disk, server.Suffrage))
            {
                return false;
            }
        }

        return configuration.Servers.Length == servers.Length;
    }

    // Returns whether the autopilot state of the leader contains exactly the servers of the world, all alive.
    private bool AllAlive() => world.Leader is int leader
        && world.Node(leader).AutopilotState is { } state
        && state.Servers.Count == Servers.Count()
        && state.Servers.All(server => server.Server.NodeStatus == NodeStatus.Alive);

    private bool AllCaughtUp()
    {
        foreach (int server in Servers)
        {
            if (world.Status(server).Commit != world.Committed)
            {
                return false;
            }
        }

        return true;
    }

    // If one of the last two steps of a restore is lost, its server replies only when the leader drops the restore, after 30 s.
    private void RequireReplies()
    {
        bool isRestoring = world.Requests.Skip(_firstPending).Any(static request => request is
            { IsOver: false, Request: RestoreSnapshotRequest { Step.Verb: RestoreVerb.Verify or RestoreVerb.Commit } });
        Require(AllReplied, isRestoring ? ReplyBound * 2 : ReplyBound, "a request has no reply");
    }

    private bool AllReplied()
    {
        while (_firstPending < world.Requests.Count && !IsAwaited(world.Requests[_firstPending]))
        {
            _firstPending++;
        }

        return _firstPending == world.Requests.Count;
    }

    // A server that is locked out gets a new request to join after each reply.
    private bool IsAwaited(SimRequest sent) =>
        !sent.IsOver && sent.Request is not WaitRequest && (HasAllServers || sent.Request is not JoinRequest);
}
