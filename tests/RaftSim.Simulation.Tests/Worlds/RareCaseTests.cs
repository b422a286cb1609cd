using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.Faults;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>
/// Brings about coincidences that few seeds reach, while all checkers watch. Each test asserts that its case has occurred. A seed
/// would lose its case with the next change to the simulator.
/// </summary>
public sealed class RareCaseTests
{
    // No fault empties a disk before the first commit, because the others may then rightly form another cluster.
    [Fact]
    public void The_first_configuration_is_never_wiped()
    {
        SimWorld world = new(seed: 1);
        FaultBudget budget = new(world.Parts, true);
        world.Await(() => world.Status(0).DurableIndex > LogIndex.Zero, "the first configuration");
        Assert.False(budget.CanLoseDisk(0));
        world.RunFor(Duration.Seconds(20));
        Assert.True(budget.CanLoseDisk(0));
    }

    // An unhealthy voter among an odd number is demoted first, but never the leader.
    [Fact]
    public void A_leader_with_a_full_disk_promotes_the_standby_of_its_zone()
    {
        SimWorld world = PolicyWorlds.Start("servers 6;zones 3", adjust: (_, options) => options with
        {
            SegmentBytes = 4_096, AutopilotStateInterval = Duration.Milliseconds(100),
            AutopilotReconcileInterval = Duration.Milliseconds(200),
        });
        int leader = world.AwaitLeader();
        Assert.Equal(3, world.Status(leader).Configuration.VoterCount);

        world.FillDisk(leader, isFull: true);
        world.Propose(leader, new byte[20_000]);

        world.Await(() => world.Status(leader) is { Role: RaftRole.Leader, Configuration.VoterCount: 4 }, "the promotion");
    }

    // An upgrade demotes unhealthy voters first, but the leader last.
    [Fact]
    public void A_leader_with_a_full_disk_demotes_a_healthy_older_voter()
    {
        SimWorld world = new(seed: 1, servers: 6, new()
        {
            Newcomers = 3,
            NewcomersJoin = true,
            Configure = (number, options) => options with
            {
                Version = number < 3 ? "1.0.0" : "2.0.0", SegmentBytes = 4_096,
                AutopilotStateInterval = Duration.Milliseconds(100), AutopilotReconcileInterval = Duration.Milliseconds(400),
            },
        });
        int leader = world.AwaitLeader();
        world.Admit();
        world.Await(() => world.Status(leader) is { Configuration.VoterCount: 6 } all && all.Commit == all.LastIndex, "6 voters");

        world.FillDisk(leader, isFull: true);
        world.Propose(leader, new byte[20_000]);

        world.Await(() => world.Status(leader) is { Role: RaftRole.Leader, Configuration.VoterCount: 5 }, "the demotion");
        Assert.False(world.Node(leader).AutopilotState!.Find(world.Status(leader).Self)!.Health.Healthy);
    }

    // A leader that gets a request in the step of its election does not count its earlier time against a session.
    [Fact]
    public void A_request_in_the_step_of_an_election_expires_no_session()
    {
        SimWorld world = Settled();
        LogIndex session = world.Ask<SessionReply>(0, new OpenSessionRequest(Duration.Seconds(5))).Session;
        world.Request(0, new TransferLeadershipRequest("s1", null));
        world.Await(() => world.Status(2).Term > new Term(1) && world.Status(2).Vote == new ServerId("s1"), "a vote");
        world.Pause(1, Duration.Milliseconds(100));
        world.RunFor(Duration.Milliseconds(50));

        Assert.Equal(RaftRole.Candidate, world.Status(1).Role);
        world.Ask<DoneReply>(1, new KeepSessionRequest(session));
    }

    [Fact]
    public void The_target_of_a_transfer_may_be_removed()
    {
        SimWorld world = Settled();
        world.Kill(1);
        SimRequest transfer = world.Request(0, new TransferLeadershipRequest("s1", null));
        world.Ask<DoneReply>(0, new RemoveServerRequest("s1", null));
        world.Await(() => transfer.IsOver, "the end of the transfer");
        Assert.IsType<ErrorReply>(transfer.Reply);
    }

    [Fact]
    public void A_removal_may_arrive_after_the_faults()
    {
        SimWorld world = Settled();
        world.Network.Rule = static (_, _, sent) =>
            sent.Message.Body is ForwardedRequest ? Verdict.Delay(Duration.Seconds(3)) : Verdict.Keep;
        SimRequest removal = world.Request(2, new RemoveServerRequest("s1", null));
        world.WithWorkload(Workload.None).Run(Duration.Seconds(1)).RequireSuccess();
        Assert.IsType<DoneReply>(removal.Reply);
    }

    // A start proves nothing about a bit that rots after the server has begun to read its disk.
    [Fact]
    public void A_bit_may_rot_during_a_start()
    {
        SimWorld world = Settled();
        long operations = RestartFor(long.MaxValue);
        RestartFor(operations - 1);
        Assert.False(world.At(1).IsObserved);

        world.Rot(1);

        world.Await(() => world.At(1).IsObserved, "the start");
        Assert.Equal(PendingDiskLoss.BitRot, world.At(1).PendingLoss);

        long RestartFor(long most)
        {
            world.Kill(1);
            long before = world.Parts.Disks.DiskOperations(1);
            world.Restart(1);
            world.Await(
                () => world.At(1).IsObserved || world.Parts.Disks.DiskOperations(1) - before == most, "a part of the start");
            return world.Parts.Disks.DiskOperations(1) - before;
        }
    }

    // A server that has found its disk full at the start may give up, even if there is space again by then.
    [Fact]
    public void A_start_may_fail_after_space_was_freed()
    {
        SimWorld world = Settled();
        world.Wipe(1);
        world.FillDisk(1, isFull: true);
        world.Restart(1);
        world.At(1).StepMean = Duration.Seconds(1);
        world.Await(() => world.At(1).HasDiskFailed, "a refused operation");

        world.FillDisk(1, isFull: false);

        world.Await(() => !world.IsUp(1), "the end of the server");
    }

    [Fact]
    public void A_newcomer_has_time_to_answer()
    {
        SimWorld world = Settled(new() { Newcomers = 1, NewcomersJoin = true });
        world.Network.Rule = static (_, to, sent) =>
            to == 3 && sent.Message.Body is not Announcement ? Verdict.Drop : Verdict.Keep;
        world.Admit();
        world.Await(
            () => world.Node(0).AutopilotState!.Find(new("s3"))?.Server.NodeStatus == NodeStatus.Alive, "a live newcomer");
    }

    // Late answers from the address that a server has left need not keep it alive.
    [Fact]
    public void A_late_answer_from_an_old_address_need_not_count()
    {
        SimWorld world = Settled();
        world.Network.Rule = static (from, _, _) => from == 1 ? Verdict.Delay(Duration.Seconds(4)) : Verdict.Keep;
        world.RunFor(Duration.Milliseconds(500));
        world.Network.Rule = null;
        world.Readdress(1);
        world.Await(
            () => world.Status(0).Configuration.TryFind(new("s1"), out ConfiguredServer moved)
            && moved.Address == world.AddressOf(1),
            "the new address");
    }

    // Until the leader accepts a move, responses from the old address count. Here only the checker learns of them.
    [Fact]
    public void A_moved_server_that_responds_but_is_listed_as_failed_is_detected()
    {
        SimWorld world = Settled();
        Assert.True(world.Status(0).Configuration.TryFind(new("s1"), out ConfiguredServer old));
        world.Kill(1);
        world.Parts.Addresses.Move([1], [world.Parts.Addresses.NewAddress()]);
        world.RunFor(Duration.Seconds(4));

        world.Checkers.Find<Contacts>()!.RecordResponse(0, old.Id, old.Disk, old.Address);

        Assert.Throws<SimulationFailedException>(() => world.RunFor(Duration.Seconds(4)));
        Assert.Equal("health-truth", world.Result.Violation?.Checker);
    }

    // A lease may rest on the promise of a server that has been wiped since.
    [Fact]
    public void A_lease_outlasts_the_disk_that_gave_it()
    {
        SimWorld world = Settled(new() { Configure = static (_, options) => options with { ReadLease = true } });
        world.Kill(2);
        world.RunFor(Duration.Seconds(2));
        world.Wipe(1);
        world.Restart(1);
        world.Await(() => world.At(1).IsObserved, "the start");
        world.Ask<QueryReply>(0, new QueryRequest(new byte[8]));
    }

    // The check of a restore has no time limit, so its caller does not count as forgotten.
    [Fact]
    public void A_lost_check_of_a_restore_may_wait()
    {
        SimWorld world = Settled();
        RestoreSnapshotRequest begin = new(new(RestoreVerb.Begin) { Bytes = 100 }, "TallyMachine"u8.ToArray());
        LogIndex restore = world.Ask<CommandReply>(0, begin).Index;
        world.Network.Rule = static (_, _, sent) =>
            sent.Message.Body is ForwardedRequest ? Verdict.Delay(Script.Patience) : Verdict.Keep;
        SimRequest check = world.Request(1, new RestoreSnapshotRequest(new(RestoreVerb.Verify, restore, 0)));
        world.RunFor((world.At(1).Options.RequestTimeout * 2) + Duration.Seconds(3));
        Assert.False(check.IsOver);
    }

    // A directory that still has its previous snapshot may lose the newer one.
    [Fact]
    public void The_older_of_two_snapshots_suffices()
    {
        SimWorld world = Settled(new() { Configure = static (_, options) => options with { SnapshotEntries = 5 } });
        for (int commands = 0; commands < 20 && Snapshots().Length < 2; commands++)
        {
            world.Begin(0, $"{commands}");
            world.RunUntil(() => Snapshots().Length == 2, Duration.Seconds(1));
        }

        DataDirectoryCopy whole = DataDirectoryCopy.Of(world.At(0)), corrupt = whole.Copy();
        corrupt.Files.Remove(Snapshots()[1]);
        Assert.NotNull(corrupt.Open(out _));
        Assert.Null(new CorruptionCheck(world.Parts).Evaluate(whole, corrupt));

        FileId[] Snapshots() => [.. world.At(0).Disk.Files.Where(file => file.Name.EndsWith(".snap", StringComparison.Ordinal))];
    }

    [Fact]
    public void A_received_snapshot_may_be_lost_only_before_it_is_acknowledged()
    {
        SimWorld world = Settled(
            new() { Configure = static (_, options) => options with { SnapshotEntries = 5, TrailingEntries = 1 } });
        CommitUntilSnapshotAfter(LogIndex.Zero);
        world.RunFor(Duration.Seconds(1));
        LogIndex last = world.Status(1).LastIndex;
        world.Kill(1);
        CommitUntilSnapshotAfter(last + 20);
        world.Restart(1);
        world.Await(() => Snapshots().Length == 2, "a received snapshot");

        CorruptionCheck check = new(world.Parts);
        DataDirectoryCopy acknowledged = new(Intact().Files, world.Status(1).Self) { DurableCommit = world.Status(0).Commit };
        Assert.Equal("the server starts without all that it had", check.Evaluate(acknowledged, WithoutNewer()));
        string? problem = null;
        world.Await(
            () => Snapshots().Length < 2 || (problem = check.Evaluate(Intact(), WithoutNewer())) is not null, "its installation");
        Assert.Null(problem);

        FileId[] Snapshots() => [.. world.At(1).Disk.Files.Where(file => file.Name.EndsWith(".snap", StringComparison.Ordinal))];

        DataDirectoryCopy Intact() => DataDirectoryCopy.Of(world.At(1));

        DataDirectoryCopy WithoutNewer()
        {
            DataDirectoryCopy copy = Intact();
            copy.Files.Remove(Snapshots()[1]);
            return copy;
        }

        void CommitUntilSnapshotAfter(LogIndex index)
        {
            while (world.Status(0).Snapshot.Index <= index)
            {
                world.Commit(0, $"{world.Requests.Count}");
            }
        }
    }

    // Three servers whose ids are their names. The first one leads.
    private static SimWorld Settled(SimOptions? options = null)
    {
        options ??= new();
        SimWorld world = new(seed: 1, 3 + options.Newcomers, options with
        {
            Configure = (number, usual) => options.Configure(number, usual) with { Id = new(usual.Name) },
        });
        world.RunFor(Duration.Seconds(21));
        Assert.Equal(0, world.Leader);
        return world;
    }
}
