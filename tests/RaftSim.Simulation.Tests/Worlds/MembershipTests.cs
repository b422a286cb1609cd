using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests changes of the membership: servers that are removed, wiped or dead, and how autopilot handles them.</summary>
public sealed class MembershipTests
{
    [Fact]
    public void A_removed_live_server_stays_out_until_it_is_asked_to_join()
    {
        SimWorld world = new(seed: 11);
        int leader = world.AwaitLeader();
        int removed = world.Next(leader);
        ServerId id = world.Status(removed).Self;
        world.Ask<DoneReply>(world.Next(removed), new RemoveServerRequest(id.Value, null));
        Assert.False(world.RunUntil(() => world.SuffrageOf(removed) is not null, Script.Patience));

        world.Rejoin(removed);
        Assert.Equal(Suffrage.NonVoter, world.SuffrageOf(removed));
        world.Await(() => world.SuffrageOf(removed) == Suffrage.Voter, "promoted");
        Assert.Equal(id, world.Status(removed).Self);
        world.Commit(removed, "through the one that came back");
    }

    [Fact]
    public void A_removed_leader_steps_down_and_can_join_again()
    {
        SimWorld world = new(seed: 12);
        int removed = world.AwaitLeader();
        world.Ask<DoneReply>(world.Next(removed), new RemoveServerRequest(null, $"s{removed}:4647"));
        world.AwaitLeaderOtherThan(removed);
        world.Rejoin(removed);
        world.Await(() => world.SuffrageOf(removed) == Suffrage.Voter, "promoted");
        world.Commit(removed, "through the one that came back");
    }

    [Fact]
    public void A_configuration_that_replaces_another_one_is_noticed()
    {
        using StringWriter trace = new();
        SimWorld world = new(seed: 13, servers: 7) { Trace = trace };
        int old = world.AwaitLeader();
        int[] others = [.. Enumerable.Range(0, 7).Where(server => server != old)];
        int witness = others[0];
        world.Await(() => others.All(server => world.Status(server).LastIndex == world.Status(old).LastIndex), "equal logs");
        bool IsOfOldPair(int server) => server == old || server == witness;
        world.Network.Rule = (from, to, envelope) =>
            IsOfOldPair(from) == IsOfOldPair(to) || envelope.Message.Raft is not { Kind: RaftMessageKind.Append }
                ? Verdict.Keep
                : Verdict.Drop;
        LogIndex index = world.Status(old).LastIndex + 2;
        world.Request(old, new ProposeRequest(new byte[] { 1 }));
        world.Request(old, new RemoveServerRequest(world.Status(others[1]).Self.Value, null));
        world.Await(() => world.Status(witness).ConfigurationIndex == index, "an uncommitted configuration");
        Assert.DoesNotContain(world.Status(others[1]).Self, IdsAt(witness));

        world.Network.Rule = (from, to, _) => IsOfOldPair(from) == IsOfOldPair(to) ? Verdict.Keep : Verdict.Drop;
        int leader = world.AwaitLeaderOtherThan(old);
        int removed = others[2..].First(server => server != leader);
        world.Ask<DoneReply>(leader, new RemoveServerRequest(world.Status(removed).Self.Value, null));
        Assert.Equal(index, world.Status(leader).ConfigurationIndex);
        world.Kill(old);
        world.Network.Rule = null;
        world.Await(() => IdsAt(witness).SequenceEqual(IdsAt(leader)), "the configuration of the new leader");
        Assert.Equal(2, trace.ToString().Split($" s{witness} ConfigurationChanged: configuration {index}:").Length - 1);

        ServerId[] IdsAt(int server) => [.. world.Status(server).Configuration.Servers.ToArray().Select(member => member.Id)];
    }

    // While one of three voters is down, no other one can leave, because the cluster would stall. That holds from the
    // moment when the first one stops. The other one can leave as soon as the first one is back.
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void No_server_leaves_while_the_others_lack_a_majority(int seconds)
    {
        SimWorld world = new(seed: 14);
        int leader = world.AwaitLeader();
        world.RunFor(Duration.Seconds(5));
        int down = world.Next(leader);
        int leaving = world.Next(down);
        ServerId id = world.Status(leaving).Self;
        world.Crash(down, SimDiskCrash.KeepAll);
        world.RunFor(Duration.Seconds(seconds));

        ErrorReply refused = world.Ask<ErrorReply>(leader, new RemoveServerRequest(id.Value, null));

        Assert.Equal(ServerErrorKind.Refused, refused.Kind);
        Assert.Contains("only 1 of the 2 remaining voters would be alive", refused.Text, StringComparison.Ordinal);
        world.Commit(leader, "after the refusal");
        world.Restart(down);
        world.RunFor(Duration.Seconds(2));
        world.Ask<DoneReply>(leader, new RemoveServerRequest(id.Value, null));
    }

    [Fact]
    public void A_wiped_server_comes_back_as_a_new_one_and_is_promoted()
    {
        SimWorld world = new(seed: 13);
        int leader = world.AwaitLeader();
        int wiped = world.Next(leader);
        world.Commit(leader, "before");
        ServerId former = world.Status(wiped).Self;
        DiskId formerDisk = world.DiskOf(wiped);
        world.Wipe(wiped);
        world.Restart(wiped);
        world.Await(() => world.IsUp(wiped) && world.Status(wiped).Self != former, "a new identity");
        Assert.NotEqual(formerDisk, world.DiskOf(wiped));
        world.Await(() => world.SuffrageOf(wiped) == Suffrage.NonVoter, "let in as a non-voter");
        Assert.False(world.Status(leader).Configuration.TryFind(former, out _));
        world.Await(() => world.SuffrageOf(wiped) == Suffrage.Voter, "promoted");
        world.AwaitTally(1);
    }

    // Servers with configured ids keep them when their disks are wiped one after another. A server that reads the
    // log from the beginning first sees the old disks of the others. It must still reply to the leader's current disk.
    [Fact]
    public void Servers_with_given_ids_come_back_after_each_of_them_was_emptied()
    {
        SimWorld world = new(seed: 46, servers: 4, new SimOptions
        {
            Configure = (_, options) => options with { Id = new ServerId(options.Name) },
        });
        int leader = world.AwaitLeader();
        for (int i = 0; i < 200; i++)
        {
            // These commands do not fit into one message, so that a server that catches up knows the old disks for a moment.
            world.Commit(leader, $"before {i}");
        }

        int first = world.Next(leader);
        Replace(first);
        world.Ask<TransferLeadershipReply>(leader, new TransferLeadershipRequest(world.Status(first).Self.Value, null));
        world.Await(() => world.Leader == first, "the emptied server leads");

        Replace(world.Next(first));

        world.AwaitTally(200);

        bool VotesWith(int server, DiskId disk) => world.Leader is int leads
            && world.Status(leads).Configuration.TryFind(world.Status(server).Self, out ConfiguredServer member)
            && member.Disk == disk && member.Suffrage == Suffrage.Voter;

        void Replace(int server)
        {
            DiskId former = world.DiskOf(server);
            world.Wipe(server);
            world.Restart(server);
            world.Await(
                () => world.DiskOf(server) is { IsNone: false } disk && disk != former && VotesWith(server, disk),
                $"server {server} votes with its new disk");
        }
    }

    [Fact]
    public void A_dead_server_is_pruned_and_the_health_is_correct_throughout()
    {
        SimWorld world = new(seed: 14, servers: 5);
        int leader = world.AwaitLeader();
        int dead = world.Next(leader);
        int asked = world.Next(dead);
        AutopilotState calm = AwaitHealth(world, asked, state => state is { Healthy: true, FailureTolerance: 2 });
        Assert.Equal(5, calm.Servers.Count);
        Assert.Equal(world.Status(leader).Self, calm.Leader);

        ServerId id = world.Status(dead).Self;
        world.Crash(dead);
        AutopilotState hurt = AwaitHealth(world, asked, state => !state.Healthy);
        Assert.Equal(1, hurt.FailureTolerance);
        Assert.False(hurt.Find(id)!.Health.Healthy);

        world.Await(() => world.Members() == 4, "the dead server is removed");
        AutopilotState pruned = AwaitHealth(world, asked, state => state.Healthy && state.Servers.Count == 4);
        Assert.Equal(1, pruned.FailureTolerance);
        Assert.Null(pruned.Find(id));

        world.Restart(dead);
        world.Await(() => world.SuffrageOf(dead) == Suffrage.Voter, "the server is back and promoted");
        AwaitHealth(world, asked, state => state is { Healthy: true, FailureTolerance: 2 });
    }

    // Once the addition of a server is committed, autopilot removes dead servers at once. It does not wait for
    // the next round, which never comes in this test (raft-autopilot, AddServer).
    [Fact]
    public void When_a_server_joins_a_dead_one_is_pruned_at_once()
    {
        SimWorld world = new(seed: 47, servers: 5, new SimOptions
        {
            Configure = (_, options) => options with { AutopilotReconcileInterval = Duration.Seconds(3_600) },
        });
        int leader = world.AwaitLeader();
        int dead = world.Next(leader);
        int joins = world.Next(dead);
        ServerId id = world.Status(dead).Self;
        world.Crash(dead);
        AwaitHealth(world, leader, state => state.Find(id)?.Server.NodeStatus == NodeStatus.Failed);
        world.RunFor(Duration.Seconds(30));
        Assert.Equal(5, world.Members());

        world.Ask<DoneReply>(leader, new RemoveServerRequest(world.Status(joins).Self.Value, null));
        world.Rejoin(joins);
        Duration joined = world.Now;
        world.Await(() => world.Members() == 4, "the dead server is removed");
        Assert.True(world.Now < joined + Duration.Seconds(1), $"joined at {joined}, pruned at {world.Now}");
        Assert.Equal(Suffrage.NonVoter, world.SuffrageOf(joins));
    }

    [Fact]
    public void Without_cleanup_a_dead_server_stays()
    {
        SimWorld world = new(seed: 15, servers: 5);
        int leader = world.AwaitLeader();
        int dead = world.Next(leader);
        AutopilotConfig config = AutopilotConfig.Default with { CleanupDeadServers = false };
        Assert.True(world.Ask<SetAutopilotConfigReply>(leader, new SetAutopilotConfigRequest(config, null)).Applied);
        world.Crash(dead);
        world.RunFor(Duration.Seconds(60));
        Assert.Equal(5, world.Members());
        AwaitHealth(world, leader, state => state is { Healthy: false, FailureTolerance: 1, Servers.Count: 5 });
    }

    // If a majority fails together, the remaining servers do not remove it, because there is no leader that could.
    [Fact]
    public void A_dead_majority_is_waited_for()
    {
        SimWorld world = new(seed: 16, servers: 5);
        int leader = world.AwaitLeader();
        int[] dead = [.. Enumerable.Range(0, 5).Where(server => server != leader).Take(3)];
        foreach (int server in dead)
        {
            world.Crash(server);
        }

        world.RunFor(Duration.Seconds(60));
        Assert.Null(world.Leader);
        foreach (int server in dead)
        {
            world.Restart(server);
        }

        world.Commit(leader, "all together");
        Assert.Equal(5, world.Members());
    }

    // Check-and-set writes only if the index matches. Otherwise it reports that and changes nothing (Nomad's rule).
    [Fact]
    public void Check_and_set_writes_only_at_the_right_index()
    {
        SimWorld world = new(seed: 17);
        int follower = world.Next(AwaitSettings(world));
        GetAutopilotConfigRequest get = new(Stale: false);
        AutopilotConfigReply first = world.Ask<AutopilotConfigReply>(follower, get);
        AutopilotConfig changed = first.Config with { MaxTrailingLogs = 99 };

        ulong wrong = first.ModifyIndex.Value + 1;
        Assert.False(world.Ask<SetAutopilotConfigReply>(follower, new SetAutopilotConfigRequest(changed, wrong)).Applied);
        Assert.Equal(first, world.Ask<AutopilotConfigReply>(follower, get));

        ulong right = first.ModifyIndex.Value;
        Assert.True(world.Ask<SetAutopilotConfigReply>(follower, new SetAutopilotConfigRequest(changed, right)).Applied);
        AutopilotConfigReply second = world.Ask<AutopilotConfigReply>(follower, get);
        Assert.Equal(changed, second.Config);
        Assert.Equal(first.CreateIndex, second.CreateIndex);
        Assert.True(second.ModifyIndex > first.ModifyIndex);

        Assert.False(world.Ask<SetAutopilotConfigReply>(follower, new SetAutopilotConfigRequest(first.Config, right)).Applied);
        Assert.Equal(second, world.Ask<AutopilotConfigReply>(follower, get));
    }

    [Fact]
    public void Only_one_of_two_check_and_sets_with_the_same_index_succeeds()
    {
        SimWorld world = new(seed: 18);
        int leader = AwaitSettings(world);
        ulong index = world.Ask<AutopilotConfigReply>(leader, new GetAutopilotConfigRequest(false)).ModifyIndex.Value;
        SimRequest[] writes =
        [
            .. Enumerable.Range(0, 3).Select(server => world.Request(server, new SetAutopilotConfigRequest(
                AutopilotConfig.Default with { MinQuorum = (ulong)server }, index))),
        ];
        world.Await(() => writes.All(write => write.IsOver), "all answers");
        Assert.Single(writes, write => write.Reply is SetAutopilotConfigReply { Applied: true });
        Assert.Equal(2, writes.Count(write => write.Reply is SetAutopilotConfigReply { Applied: false }));
    }

    // One follower responds only to autopilot, so it counts as alive but could not commit the removal of the other. The leader
    // outlasts the failure timeout, which is shorter than its election timeout.
    [Fact]
    public void A_failed_voter_stays_unless_a_majority_of_the_remaining_voters_responds()
    {
        Duration electionTimeout = Duration.Seconds(10);
        SimWorld world = new(seed: 1, servers: 3, new SimOptions
        {
            Configure = (_, options) => options with
            {
                ElectionTimeout = electionTimeout,
                FailureTimeout = Duration.Seconds(3),
                AutopilotReconcileInterval = Duration.Seconds(1),
            },
        });
        int leader = world.AwaitLeader();
        int failed = world.Next(leader);
        int silent = world.Next(failed);
        world.Network.Rule = (_, to, sent) =>
            to == silent && sent.Message.Kind == ServerMessageKind.Raft ? Verdict.Drop : Verdict.Keep;
        world.RunFor(electionTimeout);

        world.Crash(failed);
        world.RunFor(Duration.Seconds(8));

        Assert.Equal((leader, 3), (world.Leader, world.Members()));
        MonoTime now = world.At(leader).TimeAt(world.Parts.Timeline.Now);
        Assert.Contains(
            world.Node(leader).Autopilot.Explain(now).Explanation.Events,
            static one => one.Text.Contains("only 1 of the resulting 2 voters respond", StringComparison.Ordinal));
    }

    // Waits for the first settings, which the first leader writes one entry after its own. They cannot be read earlier.
    private static int AwaitSettings(SimWorld world)
    {
        int leader = world.AwaitLeader();
        world.Await(() => world.Node(leader).State.Autopilot is not null, "the first settings");
        return leader;
    }

    // Asks repeatedly until the state of autopilot meets the condition.
    private static AutopilotState AwaitHealth(SimWorld world, int asked, Func<AutopilotState, bool> condition)
    {
        Duration until = world.Now + Script.Patience;
        AutopilotState? state;
        do
        {
            world.RunFor(Duration.Milliseconds(500));
            state = world.Ask<AutopilotHealthReply>(asked, new GetAutopilotHealthRequest()).State;
        }
        while (world.Now < until && (state is null || !condition(state)));

        Assert.NotNull(state);
        Assert.True(condition(state), $"health at {world.Now}: {state}");
        return state;
    }
}
