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
