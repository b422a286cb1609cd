using System.Formats.Tar;
using System.IO.Compression;
using Microsoft.AspNetCore.Builder;
using RaftSim.Http;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests how archives of many parts are written, sent and refused.</summary>
public sealed class OperatorSnapshotTests : IDisposable
{
    private const int Part = Limits.CommandBytesMax;

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(10, 0)]
    [InlineData(2 * Part, 0)]
    [InlineData((2 * Part) + 777, 7 * Part)]
    public async Task An_archive_has_all_parts(int noise, int zeros)
    {
        byte[] state = StateOf([.. BlobMachine.Noise(noise), .. new byte[zeros]]);
        byte[] archive = await SaveAsync(state);
        Assert.InRange(archive.Length, noise, noise + (zeros / 20) + 4_000);
        Assert.True(Archives.FilesOf(archive)["state.bin"].AsSpan(ArchiveFormat.HeaderBytes).SequenceEqual(state));
        ArchiveMeta meta = await ArchiveFormat.ReadAsync(new MemoryStream(archive), Stream.Null, default);
        Assert.Equal(noise + zeros, meta.Contents.MachineBytes);
    }

    [Theory]
    [InlineData((8L << 30) - 1)]
    [InlineData(8L << 30)]
    [InlineData(1L << 50)]
    public async Task A_header_holds_any_size(long bytes)
    {
        byte[] header = TarFiles.HeaderOf("state.bin", bytes, DateTimeOffset.UnixEpoch);
        Assert.Equal(("state.bin", bytes), await new TarFiles(new MemoryStream(header)).NextAsync(default));
        await using TarReader other = new(new GZipStream(
            new MemoryStream(Archives.Gzip(header)), CompressionMode.Decompress));
        Assert.Equal(bytes, (await other.GetNextEntryAsync())!.Length);
    }

    [Theory]
    [InlineData(ServerErrorKind.NotFound)]
    [InlineData(ServerErrorKind.Refused)]
    public async Task An_interrupted_save_leaves_no_partial_archive(ServerErrorKind kind)
    {
        byte[] state = StateOf(BlobMachine.Noise(Part));
        int copies = 0;
        FakeOperator cluster = new()
        {
            Script = request => request switch
            {
                SaveSnapshotRequest save when (copies += save.Part == 0 ? 1 : 0) > 1 => PartOf(state, save),
                SaveSnapshotRequest { Part: < 3 } save => PartOf(BlobMachine.Noise(4 * Part), save),
                SaveSnapshotRequest => new ErrorReply(kind, "it is gone"),
                _ => null,
            },
        };
        await using WebApplication api = OperatorWebHost.Create(cluster, "127.0.0.1:0", ApiServer.AllowAnonymous);
        await api.StartAsync();
        string[] command = ["operator", "snapshot", "save", "a.snap", "-address", api.Urls.Single()];
        if (kind == ServerErrorKind.Refused)
        {
            Assert.Equal(
                "Failed to get snapshot file: Unexpected response code: 500 (it is gone)",
                await InProcess.FailAsync(_directory.Path, null, command));
            Assert.Empty(Directory.GetFiles(_directory.Path));
            return;
        }

        await InProcess.EndAsync(0, _directory.Path, null, command);
        await using FileStream file = File.OpenRead(Path.Combine(_directory.Path, "a.snap"));
        Assert.Equal(Part, (await ArchiveFormat.ReadAsync(file, Stream.Null, default)).Contents.MachineBytes);
        Assert.InRange(file.Length, Part, Part + 4_000);
    }

    // The first request for a later part runs a second save to the same name, which fails after it has written to its file.
    [Fact]
    public async Task A_save_is_whole_although_an_overlapping_one_has_failed()
    {
        byte[] state = StateOf(BlobMachine.Noise(4 * Part));
        Func<Task<string>>? overlap = null;
        string? failure = null;
        bool isOverlapping = false;
        StubOperator cluster = new(async (request, token) =>
        {
            if (request is SaveSnapshotRequest { Part: 2 } && failure is null)
            {
                if (isOverlapping)
                {
                    return new ErrorReply(ServerErrorKind.Refused, "it is gone");
                }

                isOverlapping = true;
                failure = await overlap!();
            }

            return request is SaveSnapshotRequest save
                ? PartOf(state, save)
                : await new FakeOperator().RequestAsync(request, token);
        });
        await using WebApplication api = OperatorWebHost.Create(cluster, "127.0.0.1:0", ApiServer.AllowAnonymous);
        await api.StartAsync();
        string[] command = ["operator", "snapshot", "save", "a.snap", "-address", api.Urls.Single()];
        overlap = () => InProcess.FailAsync(_directory.Path, null, command);

        await InProcess.EndAsync(0, _directory.Path, null, command);

        Assert.Contains("it is gone", failure, StringComparison.Ordinal);
        await using FileStream file = File.OpenRead(Assert.Single(Directory.GetFiles(_directory.Path)));
        Assert.Equal(4 * Part, (await ArchiveFormat.ReadAsync(file, Stream.Null, default)).Contents.MachineBytes);
    }

    [Fact]
    public async Task Corrupt_frames_are_detected()
    {
        await using MemoryStream body = new();
        ArchiveFrames frames = new(body);
        await frames.WriteAsync(new SavedPartReply(1, 0, default, new byte[5], IsLast: false, "any"), default);
        await frames.WriteAsync(new SavedPartReply(1, 1, default, new byte[5], IsLast: true, "any"), default);
        byte[] whole = body.ToArray();
        Assert.Null(await ReadAsync(whole));
        for (int at = 0; at < whole.Length; at++)
        {
            byte[] corrupt = [.. whole];
            corrupt[at] ^= 1;
            Assert.True(await ReadAsync(corrupt) is InvalidDataException or EndOfStreamException, $"byte {at}");
            Assert.IsType<EndOfStreamException>(await ReadAsync(whole[..at]));
        }

        static Task<Exception?> ReadAsync(byte[] bytes) => Record.ExceptionAsync(
            () => new ArchiveFrames(new MemoryStream(bytes)).ReadAsync(static _ => Task.CompletedTask, null, default));
    }

    [Fact]
    public async Task Parts_that_arrive_out_of_order_are_sent_again()
    {
        byte[] state = StateOf(BlobMachine.Noise(7 * Part));
        await using MemoryStream written = new();
        int asked = 0;
        FakeOperator cluster = new();
        cluster.Script = request =>
        {
            if (request is not RestoreSnapshotRequest { Step.Verb: RestoreVerb.Write } write)
            {
                return null;
            }

            if (++asked == 2 || (long)write.Step.Number * Part != written.Length)
            {
                return new ErrorReply(ServerErrorKind.Refused, "out of order");
            }

            written.Write(write.Payload.Span);
            return null;
        };
        await new RaftClient(cluster).RestoreAsync(new MemoryStream(await SaveAsync(state)));
        Assert.True(written.ToArray().AsSpan().SequenceEqual(state));
        Assert.InRange(asked, 10, 12);
    }

    [Fact]
    public async Task Corruption_after_the_check_abandons_the_restore()
    {
        byte[] archive = await SaveAsync(StateOf(BlobMachine.Noise(Part)));
        FakeOperator cluster = new();
        ArchiveMeta meta = await ArchiveFormat.ReadAsync(new MemoryStream(archive), Stream.Null, default);
        archive[Part / 2] ^= 1;
        await Assert.ThrowsAsync<InvalidDataException>(
            () => ArchiveRestore.RestoreAsync(cluster, meta, new MemoryStream(archive), default));
        Assert.DoesNotContain(cluster.Requests, request => request is RestoreSnapshotRequest { Step.Verb: RestoreVerb.Commit });
        Assert.Equal(RestoreVerb.Abandon, cluster.Requests.OfType<RestoreSnapshotRequest>().Last().Step.Verb);
    }

    // A state that claims more than the disk has is refused at its header, and the caller gets that line although it is
    // still sending.
    [Fact]
    public async Task A_claimed_size_is_refused_before_it_is_read()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 1, directory: Path.Combine(_directory.Path, "data"));
        await using WebApplication api = OperatorWebHost.Create(cluster.Servers[0], "127.0.0.1:0");
        await api.StartAsync();
        byte[] start = Archives.Gzip(TarFiles.HeaderOf("state.bin", 1L << 50, DateTimeOffset.UnixEpoch));
        await File.WriteAllBytesAsync(Path.Combine(_directory.Path, "a.snap"), [.. start, .. new byte[7 * Part]]);
        Assert.Matches(
            "failed to restore from snapshot: s1 has .* of free disk space, but needs 2048 TiB to restore a state of 1024 TiB",
            await InProcess.FailAsync(
                _directory.Path, null, "operator", "snapshot", "restore", "a.snap", "-address", api.Urls.Single()));
    }

    [Fact]
    public void A_file_does_not_grow_beyond_its_disk()
    {
        using FileStream file = File.Create(Path.Combine(_directory.Path, "a.snap"));
        DiskSpace.RequireFreeSpace(file, 1_000);
        Assert.Matches(
            " of free disk space, but the archive needs at least 1024 TiB more, and 256 MiB must stay free$",
            Assert.Throws<IOException>(() => DiskSpace.RequireFreeSpace(file, 1L << 50)).Message);
    }

    [FactOn(Systems.Linux)]
    public void A_directory_on_a_disk_comes_before_one_in_memory()
    {
        if (Directory.Exists("/dev/shm") && !DiskSpace.IsMemory(AppContext.BaseDirectory))
        {
            DirectoryInfo memory = Directory.CreateDirectory($"/dev/shm/{Path.GetRandomFileName()}");
            (bool isMemory, string[] order) =
                (DiskSpace.IsMemory(memory.FullName),
                    [.. TemporaryFile.ByPreference([memory.FullName, AppContext.BaseDirectory])]);
            memory.Delete();
            Assert.True(isMemory);
            Assert.Equal([AppContext.BaseDirectory, memory.FullName], order);
        }
    }

    private static byte[] StateOf(byte[] blob)
    {
        using ISnapshotSource source = new ReplicatedState().Capture(new SessionMachine(new BlobMachine(blob)), new(1), default)!;
        byte[] state = new byte[blob.Length + 4_096];
        return state[..new SnapshotOp(1, SnapshotOpKind.Read, Buffer: state).Fill(source)];
    }

    private static SavedPartReply PartOf(byte[] state, SaveSnapshotRequest request)
    {
        ReadOnlyMemory<byte> rest = state.AsMemory((int)request.Part * Part);
        return new(7, request.Part, default, rest[..Math.Min(rest.Length, Part)], IsLast: rest.Length < Part, "numbers");
    }

    private static async Task<byte[]> SaveAsync(byte[] state)
    {
        await using MemoryStream archive = new();
        await new RaftClient(new FakeOperator { Script = request => PartOf(state, (SaveSnapshotRequest)request) })
            .SaveAsync(archive);
        return archive.ToArray();
    }
}
