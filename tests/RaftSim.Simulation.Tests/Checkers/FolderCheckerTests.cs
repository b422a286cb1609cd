using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Damage;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the checkers of data folders. The server takes a snapshot every 20 entries and keeps 5 before it.</summary>
public sealed class FolderCheckerTests
{
    private readonly SimWorld _world = new(seed: 1, servers: 1, new SimOptions
    {
        Configure = (_, options) => options with { SnapshotEntries = 20, TrailingEntries = 5, SegmentBytes = 4096 },
    });

    private SimServer Server => _world.At(0);

    // Goal: each deviation from the settings is detected. The checker sees other settings than the running server has.
    [Theory]
    [InlineData(100, 5, "took a snapshot after only")]
    [InlineData(20, 9, "keeps only 5 entries")]
    [InlineData(20, 2, "keeps 5 entries")]
    [InlineData(2, 5, "has taken no snapshot for")]
    public void Compaction_against_the_settings_is_detected(ulong every, ulong trailing, string why)
    {
        Server.Options = Server.Options with { SnapshotEntries = every, TrailingEntries = trailing };
        Violation found = Assert.Throws<SimulationFailedException>(() =>
        {
            Write(30);
            new Compaction(_world).Finish();
        }).Result!.Violation!;
        Assert.Equal("compaction", found.Checker);
        Assert.Contains(why, found.Explanation, StringComparison.Ordinal);
    }

    // Goal: a folder that opens without a part of its log is detected. One that is refused is no violation.
    [Fact]
    public void Damage_that_goes_unnoticed_is_detected()
    {
        Write(3);
        FolderContent earlier = FolderContent.Of(Server);
        Write(30);
        FolderContent whole = FolderContent.Of(Server), beheaded = whole.Copy();
        FileId segment = whole.Files.Keys.First();
        beheaded.Files[segment] = whole.Files[segment][1..];

        DamageDrill drill = new(_world);
        Assert.Equal("damage-noticed", drill.Name);
        Assert.Null(drill.Judge(whole, whole));
        Assert.Null(drill.Judge(whole, beheaded));
        Assert.Equal("the server starts without all that it had", drill.Judge(whole, earlier));
    }

    // Goal: a deletion is detected if no segment that is left begins where the log does. Here their headers are forged.
    [Fact]
    public void A_segment_that_is_deleted_too_early_is_detected()
    {
        Write(60);
        Compaction checker = new(_world);
        DiskOp deletion = new(0, DiskOpKind.Delete, LogFormat.NameOf(1));
        checker.Operated(Server, deletion);

        Array.ForEach(FilesWith(".seg"), segment => Server.Disk.FlipBit(segment, offset: 84, bit: 0));
        Assert.Equal("compaction", Assert.Throws<ViolationException>(() => checker.Operated(Server, deletion)).Checker);
    }

    // Goal: a header, a frame or a chunk that does not have the documented format is detected.
    [Theory]
    [InlineData(".seg", 12, "has a wrong header")]
    [InlineData(".seg", 1_028, "cannot be read")]
    [InlineData(".snap", 12, "is no snapshot")]
    [InlineData(".snap", 516, "is no snapshot")]
    public void Another_format_is_detected(string suffix, int offset, string why)
    {
        Write(39);
        StoredFormat checker = new(_world);
        checker.Finish();

        Server.Disk.FlipBit(FilesWith(suffix)[0], offset, bit: 0);
        Violation found = Assert.Throws<SimulationFailedException>(checker.Finish).Result!.Violation!;
        Assert.Equal("stored-format", found.Checker);
        Assert.Contains(why, found.Explanation, StringComparison.Ordinal);
    }

    // Goal: the tool does not count the frames of deleted segments as those of the first one that is left.
    [Fact]
    public void The_first_segment_of_a_compacted_log_is_shown_with_its_own_frames()
    {
        Write(100);
        LogSegment first = FolderContent.Of(Server).Inspect().Segments[0];
        Assert.NotEqual(LogFormat.NameOf(1), first.File);
        Assert.True(first.FirstOrdinal > 1);
        Assert.InRange(first.Frames, 1UL, (ulong)(first.Bytes / LogFormat.FrameHeaderBytes));
    }

    // Goal: a mark that is late is detected. The checker sees a shorter interval than the running server has.
    [Fact]
    public void A_missing_mark_is_detected()
    {
        Write(3);
        Server.Options = Server.Options with { AnnounceInterval = Duration.Milliseconds(1) };
        Violation found = Assert.Throws<SimulationFailedException>(new StoredFormat(_world).Finish).Result!.Violation!;
        Assert.Contains("no mark", found.Explanation, StringComparison.Ordinal);
    }

    private FileId[] FilesWith(string suffix) =>
        [.. Server.Disk.Files.Where(file => file.Name.EndsWith(suffix, StringComparison.Ordinal))];

    private void Write(int commands)
    {
        _world.RunFor(Duration.Seconds(3));
        for (int i = 0; i < commands; i++)
        {
            SimRequest request = _world.Propose(0, BitConverter.GetBytes((long)_world.Requests.Count));
            _world.RunFor(Duration.Milliseconds(20));
            Assert.IsType<CommandReply>(request.Reply);
        }
    }
}
