using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests which entries count in the files of DotNext's log after a power failure.</summary>
[Deterministic]
public sealed class StoredEntriesTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private LegacyFiles Files => new(_directory.Path);

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(3, 2)]
    [InlineData(2, 3)]
    public void A_log_opens_after_any_part_of_a_replacement(long oldTerm, long newTerm)
    {
        for (int written = 0; written < 16; written++)
        {
            Replace(oldTerm, newTerm, slots: written & 7, hasData: written >= 8);
            Assert.Equal([1, 1], Terms(replacing: 3));
        }
    }

    // Release 0.1.0 wrote no marker. No old entry stays after a new one.
    [Theory]
    [InlineData(3, 2, 0b001, true, new long[] { 1, 1, 2 })]
    [InlineData(2, 3, 0b011, true, new long[] { 1, 1, 3, 3 })]
    [InlineData(2, 3, 0b001, false, new long[] { 1, 1 })]
    [InlineData(2, 3, 0b111, false, new long[] { 1, 1 })]
    [InlineData(2, 3, 0b000, true, new long[] { 1, 1, 2, 2, 2 })]
    public void A_replacement_that_was_not_recorded_is_found_by_its_traces(
        long oldTerm, long newTerm, int slots, bool hasData, long[] expected)
    {
        Replace(oldTerm, newTerm, slots, hasData);
        Assert.Equal(expected, Terms(replacing: null));
    }

    [Fact]
    public void An_acknowledged_replacement_stays()
    {
        Replace(2, 3, slots: 0b111, hasData: true);
        Assert.Equal([1, 1, 3, 3, 3], Terms(replacing: 0));
    }

    [Theory]
    [InlineData(0b000, 0, 1)]
    [InlineData(0b000, 4, 5)]
    [InlineData(0b111, 7, 5)]
    public void Other_corruption_is_refused_with_recovery_advice(int slots, int address, int index)
    {
        Replace(2, 3, slots, hasData: true);
        Files.WritePayload(address, [99]);

        Assert.Equal(
            $"entry {index} of the log in {Files.Log} is corrupt. Keep the data directory, and {DataRemedies.ForUnusableData}",
            Assert.Throws<ServerFailedException>(() => Terms(replacing: 0)).Message);
    }

    // The server's log could not be opened with it.
    [Fact]
    public void An_entry_of_an_unknown_kind_is_refused()
    {
        Replace(2, 3, slots: 0, hasData: false);
        Files.WriteSlot(5, 2, 4, [5], (EntryKind)3);

        Assert.StartsWith(
            "entry 5 of", Assert.Throws<ServerFailedException>(() => Terms(replacing: 0)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Entries_that_a_snapshot_has_superseded_are_dropped()
    {
        Replace(2, 3, slots: 0, hasData: false);
        Assert.Equal((3, 3, 5), new StoredEntries(Files.Log).Check(new(new(3), new(4)), replacing: 0));
    }

    private long[] Terms(long? replacing)
    {
        StoredEntries entries = new(Files.Log);
        int last = (int)entries.Check(default, replacing).Last;
        return [.. Enumerable.Range(1, last).Select(index => (long)entries.Read(index).Term.Value)];
    }

    // Replaces the entries 3 to 5 of a log that has committed entry 1: some of the slots (one bit each), and perhaps the data.
    private void Replace(long oldTerm, long newTerm, int slots, bool hasData)
    {
        Files.SetCheckpoint(1, 5);
        Files.WritePayload(0, hasData ? [1, 2, 3, 4, 5, 13, 14, 15] : [1, 2, 3, 4, 5, 0, 0, 0]);
        for (int index = 1; index <= 5; index++)
        {
            Files.WriteSlot(index, index < 3 ? 1 : oldTerm, index - 1, [(byte)index]);
            if (index >= 3 && (slots & (1 << (index - 3))) != 0)
            {
                Files.WriteSlot(index, newTerm, index + 2, [(byte)(index + 10)]);
            }
        }
    }
}
