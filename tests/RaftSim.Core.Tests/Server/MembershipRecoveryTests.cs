using RaftSim.Core.Tests.Raft;
using RaftSim.Core.Tests.Storage;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Storage;
using RaftSim.Wire;
using static RaftSim.Core.Tests.Server.StoredClusters;

namespace RaftSim.Core.Tests.Server;

/// <summary>A new membership for a server in a cluster that has lost its majority for good.</summary>
public sealed class MembershipRecoveryTests
{
    private const long NowMicros = 1_800_000_000_000_000;

    private static readonly WallTime _now = new(NowMicros * 1_000);

    // A crash between storing a fetched snapshot and the log after it leaves entries that contradict the
    // snapshot. The new membership must come after the snapshot, or the server would drop it together with those
    // entries (dissertation §5.2).
    [Fact]
    public void A_log_that_a_snapshot_replaces_is_restarted()
    {
        Configuration three = new([Configured(1), Configured(2), Configured(3)]);
        MemoryDisk disk = Folder(4, [Entry(1, 1, Configured(1), Configured(2), Configured(3)),
            .. Enumerable.Range(2, 11).Select(i => Noop((ulong)i, 1))]);
        ReadOnlyMemory<byte> stored = WireCodec.Configurations.Encode(three);
        AddSnapshot(disk, new(new(10), new(3)), new SnapshotManifest(new(1), stored, null, default, default, default));

        LogReading reading = StoredLogs.Read(disk);
        LogContents contents = LogContents.Of(reading);
        Assert.Equal((true, new LogPosition(new(10), new(3))), (contents.IsLogReplaced, contents.Last));
        MembershipRecovery plan = MembershipRecovery.Plan(reading, [Address(1)], _now, new Prng(1), out string problem)!;
        Assert.Equal("", problem);
        WriteAheadLog log = new(disk, StoredLogs.Options);
        log.Open();
        StoredLogs.Drain(disk, log);
        log.Append(plan.Batch);
        log.Flush();
        StoredLogs.Drain(disk, log);

        RaftNode node = new(
            new RaftOptions { Self = StoredLogs.S1, Codec = WireCodec.Configurations },
            StoredLogs.Start(disk).State! with
            {
                Snapshot = new SnapshotHandle(new(new(10), new(3)), new(1), stored, 1),
            },
            new Prng(1),
            new MonoTime(0));
        Assert.Equal((new LogIndex(12), 1), (node.Status.LastIndex, node.Status.Configuration.Servers.Length));
    }

    [Fact]
    public void The_server_keeps_its_identity_and_becomes_the_only_voter()
    {
        ConfiguredServer late = Configured(1, Suffrage.NonVoter, addedAt: 2);
        MemoryDisk directory = Folder(
            5, Entry(1, 1, Configured(2), Configured(3)), Entry(2, 4, Configured(2), Configured(3), late));

        MembershipRecovery plan = Plan(directory, out _, 1)!;

        Assert.Equal([late with { Suffrage = Suffrage.Voter }], plan.After.Servers.ToArray());
        Assert.Equal((new LogIndex(2), new LogIndex(4)), (plan.BeforeIndex, plan.Index));
        Assert.Equal(new Term(5), plan.TermBefore);
        Assert.InRange(plan.Term.Value, 5UL + (1 << 20), 5UL + (2 << 20));
        Assert.Equal(new HardState(plan.Term, StoredLogs.S1), plan.Batch.HardState);
        Assert.False(plan.IsMajority);
    }

    [Fact]
    public void A_server_may_have_moved()
    {
        MemoryDisk directory = Folder(5, Entry(1, 1, Configured(1), Configured(2), Configured(3)));
        MembershipRecovery alone = Plan(directory, out _, 9)!;
        Assert.Equal([Configured(1) with { Address = Address(9) }], alone.After.Servers.ToArray());
    }

    // The new term is higher than that of the last entry. That term can be later than the stored one, because
    // there was no vote in the term of the first configuration.
    [Fact]
    public void The_term_is_above_that_of_the_last_entry()
    {
        MembershipRecovery plan = Plan(Folder(2, Entry(1, 9, Configured(1), Configured(2))), out _, 1)!;

        Assert.Equal(new Term(9), plan.TermBefore);
        Assert.True(plan.Term > new Term(9));
    }

    // Two recoveries from copies of one directory must not create two entries with the same index and term.
    [Fact]
    public void Each_recovery_draws_a_term_of_its_own()
    {
        LogReading reading = StoredLogs.Read(Folder(2, Entry(1, 1, Configured(1), Configured(2))));

        Term first = MembershipRecovery.Plan(reading, [Address(1)], _now, new Prng(1), out _)!.Term;
        Term second = MembershipRecovery.Plan(reading, [Address(1)], _now, new Prng(2), out _)!.Term;

        Assert.NotEqual(first, second);
    }

    [Fact]
    public void Client_indexes_continue_above_the_wall_clock()
    {
        MemoryDisk directory = Folder(2, Entry(1, 1, Configured(1), Configured(2)));

        Append(directory, Plan(directory, out _, 1)!);

        LogContents contents = LogContents.Of(StoredLogs.Read(directory));
        Assert.Equal((NowMicros + 1UL, NowMicros + 2UL), (contents.State.IndexFloor.Value, contents.LastClientIndex.Value));
    }

    [Fact]
    public void Client_indexes_rise_although_the_clock_is_behind_them()
    {
        MemoryDisk directory = Folder(2, Entry(1, 1, Configured(1), Configured(2)));
        WallTime nextYear = _now + Duration.Seconds(365 * 86_400);
        Append(directory, MembershipRecovery.Plan(StoredLogs.Read(directory), [Address(1)], nextYear, new Prng(1), out _)!);
        LogIndex before = LogContents.Of(StoredLogs.Read(directory)).LastClientIndex;

        Append(directory, Plan(directory, out _, 9)!);

        Assert.Equal(before + 1_000_000_001UL, LogContents.Of(StoredLogs.Read(directory)).State.IndexFloor);
    }

    // Otherwise it could be elected with the old configuration.
    [Fact]
    public void A_log_with_only_the_first_entry_has_the_raise_and_does_not_campaign()
    {
        MemoryDisk directory = Folder(2, Entry(1, 1, Configured(1), Configured(2), Configured(3)));
        MembershipRecovery plan = Plan(directory, out _, 1)!;
        RecoveredState state = Append(directory, plan);
        RaftOptions options = TestCluster.Options(1) with { Self = StoredLogs.S1, Codec = WireCodec.Configurations };
        TestServer server = new(options, new Prng(1), [.. state.Entries.Take(2)], state.HardState);

        Assert.IsType<RaiseIndexCommand>(WireCodec.DecodeCommand(state.Entries[1].Payload));
        Assert.InRange(state.Entries[1].Term.Value, 2 + (RecoveryTerms.Gap / 4), plan.Term.Value);
        Assert.Equal(MonoTime.Never, server.Node.NextDeadline);
    }

    // It needs no recovery.
    [Fact]
    public void A_sole_voter_is_recognized()
    {
        ConfiguredServer replica = Configured(2, Suffrage.NonVoter);

        Assert.True(Plan(Folder(2, Entry(1, 1, Configured(1), replica)), out _, 1)!.IsMajority);
        Assert.False(Plan(Folder(2, Entry(1, 1, Configured(1), Configured(2))), out _, 1)!.IsMajority);
        Assert.False(Plan(Folder(2, Entry(1, 1, Configured(1, Suffrage.NonVoter), Configured(2))), out _, 1)!.IsMajority);
    }

    // The recovered log would replace that of a further server, with the writes that only it has.
    [Theory]
    [InlineData("1 2", DataRemedies.ForSeveralSurvivors)]
    [InlineData("2 9", DataRemedies.ForSeveralSurvivors)]
    [InlineData("3 2 1", DataRemedies.ForSeveralSurvivors)]
    [InlineData("2", "names another server: this directory belongs to the one at 10.0.0.1:1")]
    public void A_wrong_list_is_refused(string listed, string rule)
    {
        MemoryDisk directory = Folder(2, Entry(1, 1, Configured(1), Configured(2), Configured(3)));

        Assert.Null(Plan(directory, out string problem, [.. listed.Split(' ').Select(int.Parse)]));
        Assert.Equal(rule, problem);
    }

    [Fact]
    public void A_wrong_directory_is_refused()
    {
        Assert.Null(Plan(Folder(2, Noop(1, 1)), out string problem, 1));
        Assert.Equal("the log of server s1 holds no configuration: it was never in a cluster", problem);

        MemoryDisk removed = Folder(2, Entry(1, 1, Configured(1), Configured(2)), Entry(2, 1, Configured(2)));
        Assert.Null(Plan(removed, out problem, 2));
        Assert.Equal("server s1 is not in the latest configuration in its log, at index 2: it was removed; recover from a "
            + "server that is listed there", problem);

        ConfiguredServer wiped = Configured(1) with { Disk = new(5, 5) };
        Assert.Null(Plan(Folder(2, Entry(1, 1, wiped, Configured(2))), out problem, 1));
        Assert.Equal($"the latest configuration in its log, at index 1, lists server s1 with disk {wiped.Disk}, but "
            + $"this is disk {StoredLogs.D1}", problem);

        MemoryDisk falling = Folder(2, Entry(1, 2, Configured(1), Configured(2)), Noop(2, 1));
        Assert.Throws<ArgumentException>(() => Plan(falling, out _, 1));
    }

    // The recovered server elects itself and commits its whole log, including an unfinished configuration change
    // (dissertation §4.1: the latest one counts). It grants no other vote in the term of the recovery.
    [Fact]
    public void The_server_leads_alone_and_commits_its_log()
    {
        MemoryDisk directory = Folder(
            2, Entry(1, 1, Configured(1), Configured(2), Configured(3)), Entry(2, 2, Set(77)),
            Entry(3, 2, Configured(1), Configured(2), Configured(3), Configured(4, Suffrage.NonVoter, addedAt: 3)));
        MembershipRecovery plan = Plan(directory, out _, 1)!;
        RecoveredState state = Append(directory, plan);
        RaftOptions options = TestCluster.Options(1) with { Self = StoredLogs.S1, Codec = WireCodec.Configurations };
        TestServer server = new(options, new Prng(1), state.Entries, state.HardState);

        server.Step(new RaftMessage
        {
            Kind = RaftMessageKind.Vote, From = new("s2"), To = StoredLogs.S1, Term = plan.Term,
            Index = new(100), LogTerm = plan.Term,
        });
        Assert.True(Assert.Single(server.TakeSent()).Reject);

        server.TickToDeadline();
        server.Flush();
        Assert.Equal((RaftRole.Leader, plan.Term.Next), (server.Status.Role, server.Status.Term));
        Assert.Equal(new LogIndex(6), server.Status.Commit);
        Assert.Equal(plan.After.Servers.ToArray(), server.Status.Configuration.Servers.ToArray());
        Assert.Equal(
            ProposeResult.Accepted,
            server.Node.ChangeConfiguration(
                new(ConfigurationChangeKind.AddNonVoter, new("s2"), Address(2), new(8, 8)), server.Now).Result);
    }

    private static MembershipRecovery? Plan(MemoryDisk directory, out string problem, params int[] listed) =>
        MembershipRecovery.Plan(StoredLogs.Read(directory), [.. listed.Select(Address)], _now, new Prng(1), out problem);

    private static RecoveredState Append(MemoryDisk directory, MembershipRecovery plan)
    {
        WriteAheadLog log = new(directory, StoredLogs.Options);
        log.Open();
        Run();
        log.Append(plan.Batch);
        log.Flush();
        Run();
        return StoredLogs.Start(directory).State!;

        void Run()
        {
            while (directory.TryTakeCompletion(out DiskCompletion completion))
            {
                log.Complete(completion);
            }
        }
    }
}
