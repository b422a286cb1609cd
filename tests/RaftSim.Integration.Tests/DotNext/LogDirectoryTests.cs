using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests what a power failure leaves of the files of DotNext's log.</summary>
public sealed class LogDirectoryTests : IDisposable
{
    private const int SlotBytes = 64;

    private readonly TempDirectory _directory = new();
    private readonly MemberFile _members;

    public LogDirectoryTests() => _members = new MemberFile(At("members"));

    public void Dispose()
    {
        _members.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(3, 2)]
    [InlineData(2, 3)]
    public async Task A_log_opens_after_any_part_of_a_replacement(long oldTerm, long newTerm)
    {
        await ReplaceAsync(oldTerm, newTerm);
        for (int written = 0; written < 16; written++)
        {
            string crashed = Mix("during", slots: written & 7, hasData: written >= 8);
            await using (GatedLog log = Open(crashed))
            {
                Assert.Equal((2, 1), (log.LastEntryIndex, log.LastTerm));
                await SendAsync(log, 3, [Entry(newTerm, 30)]);
            }

            Assert.Equal(new[] { 1, 1, newTerm }, await TermsAsync(crashed));
        }
    }

    // A directory in which an earlier release was replacing entries opens, too. It keeps no old entry after a new one.
    [Theory]
    [InlineData(3, 2, 0b001, true, new long[] { 1, 1, 2 })]
    [InlineData(2, 3, 0b011, true, new long[] { 1, 1, 3, 3 })]
    [InlineData(2, 3, 0b001, false, new long[] { 1, 1 })]
    [InlineData(2, 3, 0b111, false, new long[] { 1, 1 })]
    [InlineData(2, 3, 0b000, true, new long[] { 1, 1, 2, 2, 2 })]
    public async Task A_replacement_that_was_not_recorded_is_found_by_its_traces(
        long oldTerm, long newTerm, int slots, bool hasData, long[] expected)
    {
        await ReplaceAsync(oldTerm, newTerm);
        string crashed = Mix("before", slots, hasData);
        File.Delete(At(crashed, "replacing"));
        Assert.Equal(expected, await TermsAsync(crashed));
    }

    [Fact]
    public async Task An_acknowledged_replacement_stays()
    {
        await ReplaceAsync(2, 3);
        Assert.Equal(new long[] { 1, 1, 3, 3, 3 }, await TermsAsync("after"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public async Task Other_corruption_is_refused_with_recovery_advice(int index)
    {
        await ReplaceAsync(2, 3);
        byte[] data = await File.ReadAllBytesAsync(At("before", "data", "0"));
        data[index - 1] ^= 1;
        await File.WriteAllBytesAsync(At("before", "data", "0"), data);

        ServerFailedException refused = await Assert.ThrowsAsync<ServerFailedException>(() => TermsAsync("before"));

        Assert.Equal(
            $"entry {index} of the log in {At("before")} is corrupt. Empty the whole data directory, so that this server joins "
            + "as a new one",
            refused.Message);
    }

    [Fact]
    public async Task Corruption_after_a_replacement_is_refused()
    {
        await ReplaceAsync(2, 3);
        byte[] data = await File.ReadAllBytesAsync(At("after", "data", "0"));
        data[Array.IndexOf(data, (byte)15)] ^= 1;
        await File.WriteAllBytesAsync(At("after", "data", "0"), data);

        ServerFailedException refused = await Assert.ThrowsAsync<ServerFailedException>(() => TermsAsync("after"));

        Assert.StartsWith("entry 5 of the log", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Entries_that_a_snapshot_has_superseded_are_dropped()
    {
        await ReplaceAsync(2, 3);
        CommittedEntries entries = new(_members, static () => { });
        entries.StartFrom(new(new(3), new(4)));
        await using GatedLog log = new(new LogDirectory(At("before")), entries);
        Assert.Equal((3, 4), (log.LastEntryIndex, log.LastTerm));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Every_file_has_a_durable_name_before_it_is_written(bool leads)
    {
        HashSet<string> durable = [];
        int[] sizes = [.. Enumerable.Repeat(1, 1_100), .. Enumerable.Repeat(1 << 20, 5), .. Enumerable.Repeat(900_000, 4)];
        for (int start = 0; start < 2; start++)
        {
            LogDirectory directory = new(At("log")) { SyncDir = synced => durable.UnionWith(Directory.GetFiles(synced)) };
            await using GatedLog log = new(directory, new CommittedEntries(_members, static () => { }));
            await log.SelfElectAsync(default, CancellationToken.None);
            foreach (int[] message in sizes.Chunk(100).SkipLast(1).Concat(sizes[1_100..].Chunk(1)))
            {
                BinaryLogEntry[] entries = [.. message.Select(size => Entry(log.ElectedTerm, 1, size))];
                await (leads ? ProposeAsync(log, entries) : SendAsync(log, log.LastEntryIndex + 1, entries));
                Assert.Subset(durable, Directory.GetFiles(At("log"), "*", SearchOption.AllDirectories).ToHashSet());
            }
        }

        Assert.InRange(Directory.GetFiles(At("log", "data")).Length, 5, 6);
        AssertEach(durable, static file => Assert.True(
            OperatingSystem.IsWindows() || File.GetUnixFileMode(file) == (UnixFileMode.UserRead | UnixFileMode.UserWrite)));
    }

    [Fact]
    public async Task The_cache_of_the_drive_is_emptied_after_every_change()
    {
        int syncs = 0;
        LogDirectory directory =
            new(At("log")) { HasDriveCache = true, SyncDir = synced => syncs += synced == At("log") ? 1 : 0 };
        await using GatedLog log = new(directory, new CommittedEntries(_members, static () => { }));
        IPersistentState state = log;

        Assert.Equal(1, await SyncsOfAsync(() => state.UpdateTermAsync(1, resetLastVote: true, default).AsTask()));
        Assert.Equal(1, await SyncsOfAsync(() => state.UpdateVotedForAsync(default, default).AsTask()));
        Assert.Equal(1, await SyncsOfAsync(() => SendAsync(log, 1, [Entry(1, 1)])));
        Assert.Equal(0, await SyncsOfAsync(() => SendAsync(log, 2, [])));
        Assert.Equal(1, await SyncsOfAsync(() => SendAsync(log, 1, [Entry(2, 1)])));
        Assert.Equal(1, await SyncsOfAsync(() => log.SelfElectAsync(default, default)));
        await state.AppendAsync(Entry(2, 2), CancellationToken.None);
        Assert.Equal(1, await SyncsOfAsync(() => state.CommitAsync(2, default).AsTask()));

        async Task<int> SyncsOfAsync(Func<Task> change)
        {
            syncs = 0;
            await change();
            return syncs;
        }
    }

    // The empty file of members that a crash could leave in an earlier release counts as no file.
    [Fact]
    public void An_empty_file_of_members_can_be_written_again()
    {
        File.WriteAllBytes(At("members"), []);
        using MemberFile members = new(At("members"));
        Assert.True(members.Save(MemberList.Of(["a:1"]), MemberFile.Provisional));
        using MemberFile read = new(At("members"));
        Assert.True(read.List.IsOnly("a:1"));
    }

    private static BinaryLogEntry Entry(long term, byte content, int bytes = 1) =>
        new() { Term = term, Content = Enumerable.Repeat(content, bytes).ToArray() };

    private static async Task ProposeAsync(GatedLog log, BinaryLogEntry[] entries)
    {
        foreach (BinaryLogEntry entry in entries)
        {
            await ((IAuditTrail<IRaftLogEntry>)log).AppendAsync(entry, CancellationToken.None);
        }

        await log.FlushAsync(CancellationToken.None);
    }

    private static async Task SendAsync(GatedLog log, long index, BinaryLogEntry[] entries, Action? atEnd = null)
    {
        await using Message message = new(entries, atEnd);
        await ((IAuditTrail<IRaftLogEntry>)log).AppendAsync(message, index, skipCommitted: true, CancellationToken.None);
    }

    private string At(params string[] names) => Path.Combine([_directory.Path, .. names]);

    private GatedLog Open(string name) => new(new LogDirectory(At(name)), new CommittedEntries(_members, static () => { }));

    private async Task<long[]> TermsAsync(string name)
    {
        await using GatedLog log = Open(name);
        return await log.ReadAsync(TermReader.Instance, 1, log.LastEntryIndex, CancellationToken.None);
    }

    // Replaces the entries 3 to 5 of a log that has committed entry 1, and keeps copies of its files: before, when the new
    // entries are in memory only, and after they are acknowledged.
    private async Task ReplaceAsync(long oldTerm, long newTerm)
    {
        await using GatedLog log = Open("log");
        await SendAsync(log, 1, [Entry(1, 1)]);
        await ((IAuditTrail)log).CommitAsync(1, CancellationToken.None);
        await SendAsync(log, 2, [Entry(1, 2), Entry(oldTerm, 3), Entry(oldTerm, 4), Entry(oldTerm, 5)]);
        _directory.Copy("log", "before");
        await SendAsync(
            log, 3, [Entry(newTerm, 13), Entry(newTerm, 14), Entry(newTerm, 15)], atEnd: () => _directory.Copy("log", "during"));
        _directory.Copy("log", "after");
    }

    // Returns a copy of a directory into which some of the new slots (one bit each) and perhaps the new contents were written.
    private string Mix(string name, int slots, bool hasData)
    {
        string mixed = $"{name}-{slots}-{hasData}";
        _directory.Copy(name, mixed);
        byte[] page = File.ReadAllBytes(At(mixed, "metadata", "0"));
        byte[] written = File.ReadAllBytes(At("after", "metadata", "0"));
        foreach (int index in Enumerable.Range(3, 3).Where(index => (slots & (1 << (index - 3))) != 0))
        {
            Array.Copy(written, index * SlotBytes, page, index * SlotBytes, SlotBytes);
        }

        File.WriteAllBytes(At(mixed, "metadata", "0"), page);
        if (hasData)
        {
            File.Copy(At("after", "data", "0"), At(mixed, "data", "0"), overwrite: true);
        }

        return mixed;
    }

    // A message of a leader that reports when it has been read.
    private sealed class Message(BinaryLogEntry[] entries, Action? atEnd) : ILogEntryProducer<BinaryLogEntry>
    {
        private int _read;

        public long RemainingCount => entries.Length - _read;

        public BinaryLogEntry Current => entries[_read - 1];

        public ValueTask<bool> MoveNextAsync()
        {
            if (RemainingCount == 0)
            {
                atEnd?.Invoke();
                return new(false);
            }

            _read++;
            return new(true);
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
