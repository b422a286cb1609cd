using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests copies of data directories that run alongside their originals.</summary>
public sealed class ClonedServerTests
{
    [Fact]
    public void A_copy_runs_beside_its_original()
    {
        SimWorld world = new(seed: 61);
        int leader = world.AwaitLeader();
        LogIndex index = world.Commit(leader, "there before");
        int original = world.Next(leader);
        world.Await(() => world.Status(original).DurableIndex >= index, "a follower that has it");
        int copy = world.CopyDisk(original);
        world.Await(() => world.Servers.Length == 3 && world.At(copy).IsObserved, "a copy that has started");
        Assert.Equal((3, 3), (copy, world.ServerCount));
        Assert.Equal(world.Status(original).Self, world.Status(copy).Self);
        Assert.Equal(world.DiskOf(original), world.DiskOf(copy));
        Assert.True(world.Status(copy).LastIndex >= index);
        Assert.True(world.IsUp(original));
        Assert.Equal(1, world.Faults[FaultKind.CopiedDisk]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_copy_has_a_list_of_its_own(bool isInPlace)
    {
        SimWorld world = new(seed: 62);
        IReadOnlyList<ListedPeer> before = world.Servers[1].Options.Peers;
        int copy = world.CopyDisk(1, isInPlace);
        ServerOptions options = world.At(copy).Options;
        Assert.Equal(isInPlace ? 3 : 4, options.Peers.Count);
        Assert.Contains(options.Address, options.Peers.Select(peer => peer.Address));
        Assert.Equal(!isInPlace, options.Peers.Contains(before[1]));
        AssertEach(world.Servers, server => Assert.Equal(before, server.Options.Peers));
    }

    [Theory]
    [InlineData("rot s1", "")]
    [InlineData("rot s1", "in-place")]
    [InlineData("rot leader", "")]
    [InlineData("fail-sync s1", "")]
    [InlineData("full-disk s1", "")]
    public void A_copy_of_a_faulty_disk_is_no_violation(string fault, string place) =>
        AssertEach(Enumerable.Range(1, 5), seed => SimScenario
            .Parse($"seed {seed}\nservers 3\nfor 10s\nat 5s {fault}\nat 6s copy-disk {fault.Split(' ')[1]} {place}")
            .Run().RequireSuccess());

    // A server that has never received a log does not vote for a copy, although it has no configuration to compare it with.
    [Fact]
    public void A_server_without_a_log_votes_for_no_copy()
    {
        SimWorld world = new(seed: 64);
        world.Await(() => world.Servers.Any(server => server.Status.LastIndex > LogIndex.Zero), "a first entry");
        int original = Array.FindIndex(world.Servers, server => server.Status.LastIndex > LogIndex.Zero);
        int empty = world.Next(original);
        world.Kill(world.Next(empty));
        Assert.Equal(LogIndex.Zero, world.Status(empty).LastIndex);
        int copy = world.CopyDisk(original, isInPlace: true);
        world.Kill(original);
        world.RunFor(Duration.Seconds(30));
        Assert.Equal(LogIndex.Zero, world.Status(empty).LastIndex);
        Assert.NotEqual(RaftRole.Leader, world.Status(copy).Role);

        world.Restart(original);
        world.AwaitLeader();
    }

    [Fact]
    public void A_copy_of_a_server_that_is_being_removed_does_not_campaign()
    {
        SimWorld world = new(seed: 66, servers: 2);
        int original = world.AwaitLeader();
        world.RunFor(Duration.Seconds(1));
        world.StoreOwnRemovalAlone(original);
        int copy = world.CopyDisk(original);
        world.Kill(world.Next(original));
        world.Await(() => world.Status(original).Role == RaftRole.PreCandidate, "the original as a candidate");
        Assert.False(world.RunUntil(() => world.Status(copy).Role == RaftRole.PreCandidate, Duration.Seconds(20)));
    }

    // A report from one process never counts for another one that is added under the same id, because only
    // members are asked for reports.
    [Fact]
    public void Only_members_are_asked_for_their_stats()
    {
        SimWorld world = new(seed: 65);
        int leader = world.AwaitLeader();
        int removed = world.Next(leader);
        ServerId id = world.Status(removed).Self;
        int asked = 0;
        world.Network.Rule = (_, to, envelope) =>
        {
            asked += to == removed && envelope.Message.Kind == ServerMessageKind.StatsRequest ? 1 : 0;
            return envelope.Message.Kind == ServerMessageKind.Announcement ? Verdict.Drop : Verdict.Keep;
        };
        world.Await(() => asked > 0, "a member is asked");
        world.Request(leader, new RemoveServerRequest(id.Value, null));
        world.Await(() => !world.Status(leader).Configuration.Contains(id), "a removal");
        asked = 0;
        world.RunFor(Duration.Seconds(10));
        Assert.Equal(0, asked);
    }

    [Fact]
    public void A_copy_that_was_shut_down_never_returns()
    {
        SimWorld world = new(seed: 63);
        int first = world.CopyDisk(0);
        int second = world.CopyDisk(0);
        world.Crash(first);
        world.Restart(first);
        Assert.True(world.IsUp(first));
        world.EndCopy(first);
        world.Restart(first);
        Assert.False(world.IsUp(first));
        Assert.True(world.IsUp(second));
        world.Settle();
        Assert.False(world.IsUp(second));
        Assert.Throws<ArgumentException>(() => world.EndCopy(1));
        Assert.Throws<ArgumentOutOfRangeException>(() => world.CopyDisk(first));
    }

    [Fact]
    public void A_copied_disk_has_what_a_crash_could_leave()
    {
        SortedSet<byte> seen = [];
        for (ulong seed = 1; seed <= 40; seed++)
        {
            InstantDisk original = new();
            original.Do(DiskOpKind.Create);
            original.Write(0, 1);
            original.Do(DiskOpKind.Sync);
            original.Do(DiskOpKind.SyncDirectory);
            original.Write(512, 2);

            InstantDisk copy = new();
            copy.Disk.CloneFrom(original.Disk, new Prng(seed));
            byte[] bytes = copy.Disk.ReadAll(InstantDisk.File);
            Assert.Equal(1, bytes[0]);
            seen.Add(bytes.Length > 512 ? bytes[512] : (byte)0);

            copy.Write(0, 9);
            Assert.Equal([1, 2], [original.Disk.ReadAll(InstantDisk.File)[0], original.Disk.ReadAll(InstantDisk.File)[512]]);
        }

        Assert.Equal([0, 2], seen);
    }

    // A disk that completes every operation at once.
    private sealed class InstantDisk
    {
        public static readonly FileId File = new("a file");
        private ulong _wake;
        private ulong _ticket;

        public InstantDisk() => Disk = new SimDisk(new Prng(1), new SimDiskOptions(), (wake, _) => _wake = wake);

        public SimDisk Disk { get; }

        public void Write(long offset, byte value) => Do(DiskOpKind.Write, offset, value);

        public void Do(DiskOpKind kind, long offset = 0, byte value = 0)
        {
            Disk.Submit(new(++_ticket, kind, File, Offset: offset, Data: new[] { value }));
            Assert.True(Disk.TryComplete(_wake, out DiskCompletion completion));
            Assert.Equal(DiskStatus.Ok, completion.Status);
        }
    }
}
