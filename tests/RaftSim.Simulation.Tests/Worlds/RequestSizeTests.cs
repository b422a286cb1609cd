using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Requests of every kind that are larger than a command may be.</summary>
public sealed class RequestSizeTests
{
    private static readonly byte[] _bytes = new byte[Limits.CommandBytesMax + 1];
    private static readonly string _text = new('x', Limits.CommandBytesMax + 1);

    private static readonly ServerRequest[] _tooLarge =
    [
        new WriteRecordsRequest([new("one", _bytes)]),
        new WriteRecordsRequest([new(_text, null)]),
        new WriteRecordsRequest([.. Enumerable.Range(0, 2_000).Select(i => new RecordWrite($"r{i}", _bytes.AsMemory(0, 600)))]),
        new GetRecordsRequest(_text),
        new RemoveServerRequest(_text, null),
        new TransferLeadershipRequest(null, _text),
        new ProposeRequest(_bytes),
        new QueryRequest(_bytes),
        new RestoreSnapshotRequest(new RestoreStep(RestoreVerb.Begin), _bytes),
    ];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void No_request_is_large_enough_to_crash_a_server(bool asksLeader)
    {
        SimWorld world = new(seed: 1);
        world.RunFor(Duration.Seconds(5));
        int asked = asksLeader ? world.AwaitLeader() : world.Next(world.AwaitLeader());
        foreach (ServerRequest request in _tooLarge)
        {
            ErrorReply error = world.Ask<ErrorReply>(asked, request);
            Assert.Equal(ServerErrorKind.Refused, error.Kind);
            Assert.Matches(@"^[a-z ]+ of \d+ bytes: at most 1048576 are allowed$", error.Text);
        }

        world.Commit(asked, "afterwards");
    }
}
