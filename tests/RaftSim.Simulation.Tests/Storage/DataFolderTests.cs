using RaftSim.Server;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.Tests.Scripts;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Storage;

/// <summary>Tests what a data directory holds. The server takes a snapshot every 20 entries and keeps 5 before it.</summary>
public sealed class DataFolderTests
{
    private readonly SimWorld _world = new(seed: 1, servers: 1, new SimOptions
    {
        Configure = (_, options) => options with
        {
            SnapshotEntries = 20, TrailingEntries = 5, SegmentBytes = 4096, SnapshotChunkBytes = 64,
        },
    });

    private SimServer Server => _world.At(0);

    [Fact]
    public void The_log_is_compacted_as_the_settings_say()
    {
        for (int commands = 0; commands < 150; commands++)
        {
            Write(1);
            ulong snapshot = Server.Status.Commit.Value / 20 * 20, start = Math.Max(snapshot, 5) - 5;
            ulong[] segments = [.. FilesWith(".seg").Select(file => StoredFormat.IndexBefore(Server.Disk.ReadAll(file)).Value)];

            Assert.Equal((snapshot, start), (Server.Status.Snapshot.Index.Value, Server.Status.LogStart.Index.Value));
            Assert.Equal(snapshot > 0 ? 1 : 0, FilesWith(".snap").Length);
            Assert.InRange(segments[0], 0UL, start);

            // A segment that was still in use at a snapshot goes at the next one.
            Assert.DoesNotContain(segments[1..], before => before + 20 < start);
            StoredFormat.Read(Server);
        }
    }

    [Fact]
    public void Corruption_that_goes_unnoticed_is_detected()
    {
        Write(3);
        DataDirectoryCopy earlier = DataDirectoryCopy.Of(Server);
        Write(30);
        DataDirectoryCopy whole = DataDirectoryCopy.Of(Server), beheaded = whole.Copy();
        FileId segment = whole.Files.Keys.First();
        beheaded.Files[segment] = whole.Files[segment][1..];

        CorruptionCheck check = new(_world.Parts);
        Assert.Equal("damage-noticed", check.Name);
        Assert.Null(check.Evaluate(whole, whole));
        Assert.Null(check.Evaluate(whole, beheaded));
        Assert.Equal("the server starts without all that it had", check.Evaluate(whole, earlier));
    }

    [Theory]
    [Seeds(4, 200)]
    public void Faults_leave_the_documented_format(ulong seed)
    {
        SimWorld world = SimWorld.Swarm(seed, 3, FaultPlan.Of(FaultKind.Crash, FaultKind.Isolate), zones: 0);
        world.Run(Duration.Seconds(20)).RequireSuccess();
        world.RunFor(Duration.Seconds(5));
        AssertEach(world.Servers, static server => StoredFormat.Read(server));
    }

    [Theory]
    [InlineData(".seg", 12, "has a wrong header")]
    [InlineData(".seg", 1_028, "cannot be read")]
    [InlineData(".snap", 12, "is no snapshot")]
    [InlineData(".snap", 516, "is no snapshot")]
    public void Another_format_is_detected(string suffix, int offset, string why)
    {
        Write(39);
        Server.Disk.FlipBit(FilesWith(suffix)[0], offset, bit: 0);
        Assert.Contains(why, Record.Exception(() => StoredFormat.Read(Server))?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_first_segment_of_a_compacted_log_is_shown_with_its_own_frames()
    {
        Write(100);
        LogSegment first = DataDirectoryCopy.Of(Server).Inspect().Segments[0];
        Assert.NotEqual(LogFormat.NameOf(1), first.File);
        Assert.True(first.FirstOrdinal > 1);
        Assert.InRange(first.Frames, 1UL, (ulong)(first.Bytes / LogFormat.FrameHeaderBytes));
    }

    // An idle log gets a mark, so that corruption of its last batch does not look like a torn write.
    [Fact]
    public void An_idle_log_is_marked()
    {
        Write(3);
        Assert.False(StoredFormat.Read(Server));
        _world.RunFor(Server.Options.AnnounceInterval * 2);
        Assert.True(StoredFormat.Read(Server));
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
