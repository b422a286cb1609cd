using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the rules that keep a server from counting votes by a member list that is two changes old.</summary>
public sealed class MemberListCommitTests : IDisposable
{
    private const long RecoveryTerm = 1_500_000;

    private readonly TempDirectory _directory = new();
    private readonly MemberFile _members;

    public MemberListCommitTests() => _members = new MemberFile(Path.Combine(_directory.Path, "members"));

    public void Dispose()
    {
        _members.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_follower_that_stores_a_list_commits_the_previous_one(bool isCutOff)
    {
        await using GatedLog log = Open();
        await ReceiveAsync(log, isCutOff, Command(1), List(1, "abcd"));
        Assert.Equal(0, log.LastCommittedEntryIndex);

        await ReceiveAsync(log, isCutOff, Command(1), List(1, "abcde"), Command(1));

        Assert.Equal((2, 5), (log.LastCommittedEntryIndex, log.LastEntryIndex));
        await log.WaitForApplyAsync(2).AsTask().WaitAsync(TestBed.Timeout);
        Assert.True(_members.List.HasExactly(["a", "b", "c", "d"]));
    }

    // Release 0.4.0 leaves such a log, and so does a crash before the next checkpoint.
    [Fact]
    public async Task A_server_that_starts_with_two_lists_commits_the_first()
    {
        await using (GatedLog before = Open())
        {
            // DotNext's own method has no guards.
            await using LogEntryProducer<BufferedEntry> entries = new(List(1, "abcd"), List(1, "abcde"));
            await before.AppendAsync(entries, 1, skipCommitted: true, CancellationToken.None);
            await before.FlushAsync();
        }

        await using GatedLog log = Open();
        await log.InitializeAsync().WaitAsync(TestBed.Timeout);

        Assert.Equal((1, 1), (log.LastCommittedEntryIndex, _members.Version));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public async Task The_list_of_an_offline_recovery_proves_nothing(bool isFromLeader, long commit)
    {
        await using GatedLog log = Open();
        BufferedEntry first = isFromLeader ? Command(RecoveryTerm) : new(RecoveryTerm, default);

        await ReceiveAsync(log, isCutOff: false, List(1, "abcd"), first, List(RecoveryTerm, "abc"));

        Assert.Equal(commit, log.LastCommittedEntryIndex);
    }

    // Without this, the voters of a committed configuration may not know that they are members.
    [Theory]
    [InlineData(1, true, 2)]
    [InlineData(1, false, 0)]
    [InlineData(RecoveryTerm, true, 0)]
    public async Task A_configuration_proves_its_list_unless_a_recovery_or_an_early_release_wrote_it(
        long term, bool hasNonVoters, long commit)
    {
        await using GatedLog log = Open();
        Configuration servers = NamedConfiguration.Decode(EngineHost.ConfigurationOf(voters: 3).Payload).Configuration;
        BufferedEntry configuration = EngineHost.EntryOf(EngineHost.NamedByAddress(servers, hasNonVoters), term);
        await ReceiveAsync(log, isCutOff: false, Command(1), List(term, "abc"));

        await ReceiveAsync(log, isCutOff: true, configuration);

        Assert.Equal(commit, log.LastCommittedEntryIndex);
    }

    [Fact]
    public async Task A_winner_that_campaigned_with_outdated_members_appends_nothing()
    {
        await using GatedLog log = Open();
        log.MayCampaign = static () => false;
        long term = await ((IPersistentState)log).IncrementTermAsync(default, CancellationToken.None);
        log.MayCampaign = static () => true;

        await Assert.ThrowsAsync<NotLeaderException>(async () =>
            await ((IAuditTrail<IRaftLogEntry>)log).AppendAsync(new EmptyLogEntry { Term = term }, CancellationToken.None));

        Assert.Equal((0, 0), (log.ElectedTerm, log.LastEntryIndex));
    }

    // DotNext's candidate has stopped its timer by the time that it is refused.
    [Fact]
    public async Task A_refused_winner_campaigns_again()
    {
        int refusalsLeft = 2;
        await using LocalCluster cluster = await TestBed.StartAsync(3, null, new(), static _ => new SumMachine(), options =>
        {
            TestBed.KeepDeadServers(options);
            options.ElectionTimeout = Duration.Milliseconds(300);
            options.Engine = new DotNextEngine
            {
                NodeOpened = node =>
                {
                    int campaigns = options.Name is "s1" ? 1 : 0;
                    node.Log.MayCampaign = () => campaigns++ > 0 || Interlocked.Decrement(ref refusalsLeft) < 0;
                },
            };
        });
        await TestBed.SettledAsync(cluster);

        await cluster.Servers[0].KillAsync();

        await TestBed.AddAsync(cluster.Servers[1], times: 1);
        Assert.InRange(Volatile.Read(ref refusalsLeft), 0, 1);
    }

    private static BufferedEntry Command(long term) => new(term, new byte[] { 1 }) { CommandId = (int)EntryKind.Command };

    private static BufferedEntry List(long term, string names) =>
        EngineHost.EntryOf(MemberList.Of(names.Select(static name => $"{name}")), term);

    private static async Task ReceiveAsync(GatedLog log, bool isCutOff, params BufferedEntry[] entries)
    {
        await using ILogEntryProducer<BufferedEntry> message =
            isCutOff ? new TruncatedMessage<BufferedEntry>(entries) : new LogEntryProducer<BufferedEntry>(entries);
        Exception? failure = await Record.ExceptionAsync(async () => await ((IAuditTrail<IRaftLogEntry>)log)
            .AppendAsync(message, log.LastEntryIndex + 1, skipCommitted: true, CancellationToken.None));
        Assert.Equal(isCutOff ? typeof(IOException) : null, failure?.GetType());
    }

    private GatedLog Open() =>
        new(new LogDirectory(Path.Combine(_directory.Path, "log")), new CommittedEntries(_members, static () => { }));
}
