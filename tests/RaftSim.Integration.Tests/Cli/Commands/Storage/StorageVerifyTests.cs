using Google.Protobuf;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Storage;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// Tests <c>raftsim storage verify</c>, which checks whether a server would start from a directory and repairs nothing.
/// </summary>
[Deterministic]
public sealed class StorageVerifyTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly string _data;

    public StorageVerifyTests()
    {
        _data = Path.Combine(_directory.Path, "s1");
        StoredDirectory.Make(_data);
    }

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_good_log_is_counted()
    {
        string before = StoredDirectory.Fingerprint(_data);

        (string text, string error) = await VerifyAsync(0);

        Assert.Matches("^ok: 3 segments, 26 frames, 12 entries, [0-9]+\\.[0-9] MB/s\n$", text);
        Assert.Equal("", error);
        Assert.Equal(before, StoredDirectory.Fingerprint(_data));
    }

    [Fact]
    public async Task Progress_of_a_long_reading_goes_to_the_error_output()
    {
        (string text, string error) = await InProcess.EndAsync(
            0, _directory.Path, terminal => terminal with { Time = new SlowTime() },
            "storage", "verify", "--data-dir", _data);

        Assert.StartsWith("ok: ", text, StringComparison.Ordinal);
        Assert.Contains("2 of 3 segments read, 0 MiB\n", error, StringComparison.Ordinal);
    }

    // A torn end that a crash has left is only a note, because the server drops it automatically.
    [Fact]
    public async Task A_torn_tail_is_a_note()
    {
        StoredDirectory.Overwrite(_data, StoredDirectory.Third, 21184, "RSF1 torn"u8);
        await File.WriteAllBytesAsync(Path.Combine(_data, "log-0000000000000004.seg.tmp"), new byte[10]);
        string before = StoredDirectory.Fingerprint(_data);

        (string text, _) = await VerifyAsync(0);

        Assert.StartsWith(
            $"note: {StoredDirectory.Third}, offset 21184: the last frame is followed by 9 bytes of an unacknowledged write that "
            + "a crash interrupted (the checksum of the frame header does not match); the server discards them at startup\n"
            + "note: log-0000000000000004.seg.tmp: it is incomplete; the server deletes it at startup\n"
            + "ok: 3 segments, ", text, StringComparison.Ordinal);
        Assert.Equal(before, StoredDirectory.Fingerprint(_data));
    }

    [Fact]
    public async Task A_flipped_bit_in_a_middle_segment_is_an_error()
    {
        StoredDirectory.Flip(_data, StoredDirectory.Second, 30_000);

        await RefusedAsync($"{StoredDirectory.Second}, offset 21184: the checksum of the frame body does not match; frame 19 "
            + "belongs here, and offset 61504 records that everything up to 22 was synced");
    }

    [Fact]
    public async Task A_missing_segment_and_bad_headers_are_errors()
    {
        File.Move(Path.Combine(_data, StoredDirectory.Second), Path.Combine(_data, "elsewhere"));
        await RefusedAsync(
            $"{StoredDirectory.Second}, offset 0: the segment is missing, but there is {StoredDirectory.Third}");

        File.Move(Path.Combine(_data, "elsewhere"), Path.Combine(_data, StoredDirectory.Second));
        StoredDirectory.Cut(_data, StoredDirectory.Second, 1023);
        await RefusedAsync($"{StoredDirectory.Second}, offset 0: the file ends inside its header of 1024 bytes");

        StoredDirectory.Overwrite(_data, StoredDirectory.First, 8, [1, 0, 0, 0]);
        await RefusedAsync($"{StoredDirectory.First}, offset 0: format version 1 is not supported (this program supports 2)");

        StoredDirectory.Overwrite(_data, StoredDirectory.First, 0, "no log"u8);
        await RefusedAsync($"{StoredDirectory.First}, offset 0: this is not the header of a log segment");
    }

    [Fact]
    public async Task An_entry_that_no_server_can_use_is_an_error()
    {
        byte[] later = [9];
        StoredDirectory.Write(_data,
            [new(13, null, null, null, StoredDirectory.Slices(new LogEntry(new(13), new(3), EntryKind.Command, later)))]);

        await RefusedAsync(
            $"{StoredDirectory.Third}, offset 21184: entry 13: a command in the log cannot be read: format version 9 "
            + "is newer than 1, the newest supported version");
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_snapshot_of_a_later_release_is_reported_in_one_line(string engine)
    {
        Directory.Delete(_data, recursive: true);
        await Archives.ExtractStoredAsync($"keys-{engine}.tar.gz", _directory.Path);
        string file = Directory.GetFiles(_data, "snapshot-*.snap", SearchOption.AllDirectories).Single();
        Assert.Null(SnapshotFormat.ReadHeader(await File.ReadAllBytesAsync(file), out SnapshotHeader header));
        byte[] manifest = new RaftSim.Wire.Proto.SnapshotManifest { Content = 999 }.ToByteArray();
        byte[] chunk = [.. new byte[SnapshotFormat.ChunkHeaderBytes], .. SnapshotPrefix.Of(manifest)];
        SnapshotFormat.SealChunk(chunk, header.Snapshot.Id, 0, isLast: true);
        await File.WriteAllBytesAsync(file, [.. SnapshotFormat.WriteHeader(header), .. chunk]);

        await RefusedAsync($"{Path.GetRelativePath(_data, file).Replace('\\', '/')}: the beginning of a snapshot cannot be read: "
            + "its content is of kind 999, but this program supports 1; use the release that has written it");
    }

    [Fact]
    public async Task A_path_that_is_not_a_data_directory_is_reported_in_one_line()
    {
        string empty = Directory.CreateDirectory(Path.Combine(_directory.Path, "empty")).FullName;
        string file = Path.Combine(_directory.Path, "file");
        await File.WriteAllTextAsync(file, "");

        Assert.Equal("error: --data-dir: must be given", await FailAsync());
        Assert.Equal(
            $"error: data directory {Path.Combine(_directory.Path, "nowhere")}: does not exist",
            await FailAsync("--data-dir", "nowhere"));
        Assert.Equal($"error: data directory {file}: is a file, not a directory", await FailAsync("--data-dir", "file"));
        Assert.Equal(
            "error: --data-dir \"empty\": is empty: it contains no log", await FailAsync("--data-dir", "empty"));
        Assert.Equal(
            $"error: --data-dir \".\": must be the directory of one server, such as {Path.Combine(".", "s1")}",
            await FailAsync("--data-dir", "."));
        Directory.CreateDirectory(Path.Combine(empty, "music"));
        Assert.Equal(
            "error: --data-dir \"empty\": is not a server's data directory: it contains no log segment",
            await FailAsync("--data-dir", "empty"));
        Assert.Equal([Path.Combine(empty, "music")], Directory.EnumerateFileSystemEntries(empty));
    }

    private Task<(string Out, string Error)> VerifyAsync(int exit) =>
        InProcess.EndAsync(exit, _directory.Path, null, "storage", "verify", "--data-dir", _data);

    private Task<string> FailAsync(params string[] args) =>
        InProcess.FailAsync(_directory.Path, null, ["storage", "verify", .. args]);

    // Checks that every tool reports the same corruption.
    private async Task RefusedAsync(string corruption)
    {
        string before = StoredDirectory.Fingerprint(_data);
        foreach (string tool in new[] { "verify", "inspect", "recover --peers 10.0.0.1:1 --yes" })
        {
            Assert.Equal(
                $"error: --data-dir \"{_data}\": {corruption}",
                await InProcess.FailAsync(
                    _directory.Path, null, ["storage", .. tool.Split(' '), "--data-dir", _data]));
        }

        Assert.Equal(before, StoredDirectory.Fingerprint(_data));
    }

    // The clock advances by three seconds between two readings.
    private sealed class SlowTime : TimeProvider
    {
        private long _looks;

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => _looks += 3;
    }
}
