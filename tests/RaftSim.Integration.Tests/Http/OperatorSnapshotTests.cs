using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests the limits of archives that operators save.</summary>
public sealed class OperatorSnapshotTests
{
    // Goal: no archive is saved that is too large to be restored.
    [Theory]
    [InlineData(1_000_000, null)]
    [InlineData(150, "the state is larger than 150 bytes: an archive of it could not be restored")]
    public async Task A_state_that_could_not_be_restored_is_not_saved(long bytesMax, string? expected)
    {
        FakeOperator cluster = new()
        {
            Script = request => new SavedPartReply(
                7, 0, default, new byte[100], IsLast: request is SaveSnapshotRequest { Part: 1 }, "numbers"),
        };
        await using MemoryStream archive = new();
        ErrorReply? error = await OperatorSnapshot.SaveAsync(
            cluster, isStale: false, archive, DateTimeOffset.UnixEpoch, CancellationToken.None, bytesMax);
        Assert.Equal(expected, error?.Text);
        Assert.Equal(expected is null, archive.Length > 0);
    }
}
