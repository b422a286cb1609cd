using System.Security.Cryptography;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests archives of the replicated state. A corrupted or foreign archive must not reach any server.</summary>
public sealed class ArchiveFormatTests
{
    private const string Path = "/v1/operator/snapshot";

    // The gzip header contains a time and the name of a system, which do not affect the state.
    private const int GzipHeaderBytes = 10;

    // After the last file, there are only zeros and a checksum, which repeats the information in SHA256SUMS. .NET can
    // read archives without them.
    private const int TailBytes = 24;

    // A single wrong bit is detected before any server is asked for a change. Compression leaves a few bits
    // unused; if one of those is wrong, the restored state is still correct.
    [Fact]
    public async Task A_corrupt_archive_changes_nothing()
    {
        FakeOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster);
        byte[] archive = (await api.SendAsync("GET", Path)).Bytes;
        Assert.Equal((200, ""), await api.RestoreAsync(archive));
        int unused = 0;
        for (int at = GzipHeaderBytes; at < archive.Length; at++)
        {
            byte[] corrupt = [.. archive];
            corrupt[at] ^= (byte)(1 << (at % 8));
            if ((await api.RestoreAsync(corrupt)).Status == 200)
            {
                unused++;
                continue;
            }

            await RequireRefusedAsync(api, corrupt, $"byte {at} of {archive.Length}");
        }

        Assert.InRange(unused, 0, archive.Length / 20);
        Assert.Single(cluster.Requests.OfType<RestoreSnapshotRequest>().Where(request => request.Step.Verb == RestoreVerb.Write)
            .Select(request => Convert.ToHexString(request.Payload.Span)).Distinct(StringComparer.Ordinal));
        int asked = cluster.Requests.Count;

        for (int length = 0; length < archive.Length - TailBytes; length += 7)
        {
            await RequireRefusedAsync(api, archive[..length], $"cut off at {length} of {archive.Length}");
        }

        Assert.Equal(asked, cluster.Requests.Count);
    }

    [Fact]
    [Vetted]
    public async Task A_digest_is_checked_if_it_is_sent()
    {
        FakeOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster);
        byte[] archive = (await api.SendAsync("GET", Path)).Bytes;
        string digest = "sha-256=" + Convert.ToBase64String(SHA256.HashData(archive));
        Assert.Equal((200, ""), await api.RestoreAsync(archive, digest));
        (int status, string text) = await api.RestoreAsync(archive, "sha-256=AAAA");
        Assert.Equal(
            (500, $"failed to restore from snapshot: the digest of the archive is {digest}, not sha-256=AAAA"), (status, text));
        Assert.Single(cluster.Requests, request => request is RestoreSnapshotRequest { Step.Verb: RestoreVerb.Commit });
    }

    [Fact]
    public async Task A_refused_part_ends_the_restore()
    {
        FakeOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster);
        byte[] archive = (await api.SendAsync("GET", Path)).Bytes;
        cluster.Script = request => request is RestoreSnapshotRequest { Step.Verb: RestoreVerb.Write }
            ? new ErrorReply(ServerErrorKind.Refused, "not this state") : null;
        Assert.Equal((500, "failed to restore from snapshot: not this state"), await api.RestoreAsync(archive));
        Assert.Equal(
            [RestoreVerb.Begin, RestoreVerb.Write, RestoreVerb.Abandon],
            cluster.Requests.OfType<RestoreSnapshotRequest>().Select(request => request.Step.Verb));
    }

    // If the leader is lost before the last step, nothing has changed, and the reply says so. At the last step,
    // the outcome is unknown.
    [Theory]
    [InlineData(RestoreVerb.Verify, "failed to restore from snapshot: the leader was lost; nothing was changed")]
    [InlineData(RestoreVerb.Commit, "outcome unknown: it is gone")]
    public async Task An_unknown_outcome_is_reported_only_of_the_last_step(RestoreVerb verb, string text)
    {
        FakeOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster);
        byte[] archive = (await api.SendAsync("GET", Path)).Bytes;
        cluster.Script = request => request is RestoreSnapshotRequest restore && restore.Step.Verb == verb
            ? new ErrorReply(ServerErrorKind.OutcomeUnknown, "outcome unknown: it is gone") : null;
        Assert.Equal((500, text), await api.RestoreAsync(archive));
    }

    [Fact]
    public async Task A_lost_copy_is_made_again()
    {
        int asked = 0;
        FakeOperator cluster = new()
        {
            Script = request => request is SaveSnapshotRequest && ++asked == 1
                ? new ErrorReply(ServerErrorKind.NotFound, "no such copy") : null,
        };
        await using ApiServer api = await ApiServer.StartAsync(cluster);
        Assert.Equal((200, 2), ((await api.SendAsync("GET", Path)).Status, asked));
    }

    private static async Task RequireRefusedAsync(ApiServer api, byte[] archive, string what)
    {
        (int status, string text) = await api.RestoreAsync(archive);
        Assert.True(
            status == 500 && text.StartsWith("failed to restore from snapshot: ", StringComparison.Ordinal)
            && !text.Contains('\n', StringComparison.Ordinal),
            $"{what}: {status} {text}");
    }
}
