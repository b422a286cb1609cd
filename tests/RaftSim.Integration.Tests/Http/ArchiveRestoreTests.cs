using System.Text;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests what is checked before a restore, and what its last step tells the cluster.</summary>
[Deterministic]
public sealed class ArchiveRestoreTests
{
    private static readonly byte[] _state =
        Archives.FilesOf(Archives.FilesOf(Archives.Stored("access-builtin.tar.gz"))["backup.snap"])["state.bin"];

    [Theory]
    [InlineData(3, 0, "it has format 3, but this program supports 1 to 2")]
    [InlineData(2, 1, "meta.json does not describe state.bin")]
    public async Task An_archive_is_refused_unless_its_description_fits(int format, int missingBytes, string reason) =>
        Assert.Equal(reason, await RefusalOfAsync(Archives.Of(MetaOf(format, _state.Length + missingBytes), _state)));

    // Neither gzip nor tar notices a change that was made before they packed the files.
    [Fact]
    public async Task An_archive_whose_state_was_changed_is_refused()
    {
        byte[] tar = Archives.TarOf(MetaOf(2, _state.Length), _state);
        tar[tar.AsSpan().IndexOf(_state) + _state.Length - 1] ^= 1;

        Assert.Equal("the checksums do not match", await RefusalOfAsync(Archives.Gzip(tar)));
    }

    // The cluster continues above the saved index, and keeps the caller's token.
    [Fact]
    public async Task The_commit_has_the_saved_index_and_the_caller()
    {
        FakeOperator server = new();
        await using MemoryStream archive = new(Archives.Of(MetaOf(2, _state.Length), _state));
        ArchiveMeta meta = await ArchiveFormat.ReadAsync(archive, Stream.Null, CancellationToken.None);

        await ArchiveRestore.RestoreAsync(server, meta, archive, CancellationToken.None, caller: "an accessor");

        RestoreStep last = server.Requests.OfType<RestoreSnapshotRequest>().Last().Step;
        Assert.Equal((RestoreVerb.Commit, new LogIndex(77), "an accessor"), (last.Verb, last.SavedIndex, last.Caller));
    }

    private static byte[] MetaOf(int format, int size) =>
        Encoding.ASCII.GetBytes($$"""{"Version":1,"Format":{{format}},"ID":"1","Index":77,"Size":{{size}},"StateMachine":"a"}""");

    private static async Task<string> RefusalOfAsync(byte[] archive) => (await Assert.ThrowsAsync<InvalidDataException>(
        () => ArchiveFormat.ReadAsync(new MemoryStream(archive), Stream.Null, CancellationToken.None))).Message;
}
