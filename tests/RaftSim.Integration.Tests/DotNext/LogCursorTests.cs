using RaftSim.DotNext;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests when committed entries are delivered, and that the engine's memory does not grow with its log.</summary>
[Deterministic]
public sealed class LogCursorTests
{
    private const int Count = 12;
    private const int EntryCost = 1_000;

    // A server that is to skip an entry has no bound until then. A snapshot replaces the entries that wait.
    [Theory]
    [InlineData("", 0, 2)]
    [InlineData("1-00000000", 0, Count)]
    [InlineData("", 8, 2)]
    public async Task Entries_wait_on_disk_until_earlier_ones_are_applied(string skip, int snapshot, int atOnce)
    {
        await using EngineHost host = WithNode(options => options with { LogMemoryBytes = 8 * EntryCost, SkipCommands = skip });
        await host.ReceiveAsync(1, [.. Enumerable.Range(1, Count).Select(index => Command(1) with { Content = Content(index) })]);
        host.Log.CommitAsFollower(Count);
        Assert.True(host.Log.ReadCommitted(new(1)).IsEmpty);
        LogCursor cursor = new(new(DiskOf(1)), host.Options);
        cursor.Restore(new(new(new((ulong)snapshot), new(1)), new(1), ConfigurationOf(voters: 2).Payload, 0));

        for (int applied = snapshot; applied < Count; applied += atOnce)
        {
            cursor.Applied = new((ulong)applied);
            List<LogEntry> taken = [];
            for (int page = 0; page < Count; page++)
            {
                taken.AddRange(cursor.Advance(host.Log));
                host.Sync();
            }

            Assert.Equal(Enumerable.Range(applied + 1, atOnce).Select(Content), taken.Select(entry => entry.Payload.ToArray()));
        }

        static byte[] Content(int index) => [.. Enumerable.Repeat((byte)index, EntryCost - LogBudget.EntryOverheadBytes)];
    }

    // A snapshot would otherwise survive a crash that loses its term or its members.
    [Theory]
    [InlineData(1, MemberStore.Initial)]
    [InlineData(0, 9)]
    public async Task Nothing_is_delivered_or_offered_before_the_term_and_the_members_are_durable(long term, long version)
    {
        await using EngineHost host = WithNode();
        await host.ReceiveAsync(1, 1);
        host.Log.CommitAsFollower(1);
        LogCursor cursor = new(new(DiskOf(1)), host.Options);
        if (!host.Log.Members.Save(MembersOf(1, 2, 3), version))
        {
            host.Log.SetHardState(term, default);
        }

        _ = host.Log.InstallAsync(new(new(9), new(1)), CancellationToken.None).AsTask();
        host.Write();
        Assert.Equal((0, false), (cursor.Advance(host.Log).Length, cursor.TakeOffer(host.Log, IdOf(2)) is not null));

        host.CompleteWrites();
        Assert.Equal((1, true), (cursor.Advance(host.Log).Length, cursor.TakeOffer(host.Log, IdOf(2)) is not null));
        await host.CrashAsync();
        Assert.Equal((term, version), (host.Log.Term, host.Log.Members.Version));
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 1)]
    public async Task A_state_machine_on_disk_gets_only_durable_entries(bool deliversOnlyDurable, int delivered)
    {
        await using EngineHost host = new(1);
        host.Open(MembersOf(1, 2), MemberStore.Initial, deliversOnlyDurable);
        await host.ReceiveAsync(1, 1);
        _ = host.AppendAsync(2, Command(1));
        host.Log.CommitAsFollower(2);

        Assert.Equal(delivered, host.Log.ReadCommitted(new(1)).Length);
    }
}
