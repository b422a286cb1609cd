using System.Globalization;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests that servers and offline tools refuse corrupt files of <c>dotnext</c>, and open what a crash leaves.</summary>
public sealed class StoredFilesTests : IDisposable
{
    private const string Checkpoint = "dotnext/log/checkpoint";
    private const string State = "dotnext/log/state";
    private const string Replacing = "dotnext/log/replacing";
    private const string Members = "dotnext/members";
    private const int TermOffset = 29;

    private readonly TempDirectory _directory = new();

    private string Data => Path.Combine(_directory.Path, "s1");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_server_with_another_id_migrates_nothing()
    {
        await Archives.ExtractStoredAsync("release-0.5.0-dotnext.tar.gz", _directory.Path);
        ServerId id = new(Guid.Empty.ToString());
        await using ServerHost server = Open(options => options.Id = id);

        Exception? refusal = await Record.ExceptionAsync(() => server.StartAsync(CancellationToken.None));

        Assert.Contains(id.Value, refusal?.Message, StringComparison.Ordinal);
        using DataFolder files = DataFolder.OpenToRead(Path.Combine(Data, "server"));
        Assert.Null(files.Read().State.EngineState);
    }

    // The stored log has the entries up to 146, and a snapshot up to 120.
    [Theory]
    [InlineData(Checkpoint, "length 0")]
    [InlineData(Checkpoint, "length 8")]
    [InlineData(Checkpoint, "length 3000000000")]
    [InlineData(Checkpoint, "zeros")]
    [InlineData(Checkpoint, "indexes 100 100")]
    [InlineData(Checkpoint, "indexes 140 130")]
    [InlineData(Checkpoint, "indexes -1 146")]
    [InlineData(State, "length 0")]
    [InlineData(State, "length 36")]
    [InlineData(State, "length 3000000000")]
    [InlineData(State, "zeros")]
    [InlineData(State, "flip 0")]
    [InlineData(State, "flip 36")]
    [InlineData(Members, "length 0")]
    [InlineData(Members, "length 97")]
    [InlineData(Members, "length 3000000000")]
    [InlineData(Members, "zeros")]
    [InlineData(Replacing, "length 4")]
    [InlineData(Replacing, "length 3000000000")]
    [InlineData(Replacing, "index 5")]
    [InlineData(Replacing, "index 1000000")]
    [InlineData(Replacing, "index -1")]
    [InlineData("dotnext/log/metadata/2", "length 3000000000")]
    [InlineData("dotnext/log/data/0", "length 3000000000")]
    public async Task A_corrupt_file_of_an_earlier_release_is_refused(string file, string change)
    {
        await Archives.ExtractStoredAsync("release-0.4.0-dotnext.tar.gz", _directory.Path);
        Change(file, change);
        await RequireRefusedAsync(file);
    }

    [Theory]
    [InlineData(Checkpoint, "length 0")]
    [InlineData(Members, "flip 0")]
    [InlineData(Members, "flip 30")]
    [InlineData(Replacing, "flip 0")]
    [InlineData(Replacing, "flip 7")]
    [InlineData(Checkpoint, "indexes 146 146")]
    [InlineData(State, "term 1")]
    public async Task A_corrupt_or_older_file_of_format_2_is_refused(string file, string change)
    {
        await Archives.ExtractStoredAsync("format-2-dotnext.tar.gz", _directory.Path);
        Change(file, change);
        await RequireRefusedAsync(file);
    }

    [Fact]
    public async Task The_member_list_shows_that_an_empty_checkpoint_of_an_earlier_release_is_corrupt()
    {
        await Archives.ExtractStoredAsync("variables-dotnext.tar.gz", _directory.Path);
        File.Delete(Assert.Single(Directory.GetFiles(At("server"), "*.snap")));
        Change(Checkpoint, "length 0");
        await RequireRefusedAsync(Checkpoint);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_server_does_not_use_the_log_under_a_new_identity(bool hasMembers)
    {
        await Archives.ExtractStoredAsync("release-0.5.0-dotnext.tar.gz", _directory.Path);
        Directory.Delete(At("server"), recursive: true);
        if (!hasMembers)
        {
            File.Delete(At(Members));
        }

        // The first attempt creates the directory.
        Assert.Contains($"{At("server")} is corrupt: ", await FailToStartAsync(), StringComparison.Ordinal);
        await RequireRefusedAsync("server");
    }

    [Fact]
    public async Task A_server_does_not_start_without_the_files_that_it_has_not_migrated()
    {
        await Archives.ExtractStoredAsync("release-0.5.0-dotnext.tar.gz", _directory.Path);
        Directory.Delete(At("dotnext"), recursive: true);

        Assert.Contains($"{At("dotnext")} is missing or corrupt", await FailToStartAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Entries_beyond_the_checkpoint_are_noted_and_discarded()
    {
        await Archives.ExtractStoredAsync("release-0.4.0-dotnext.tar.gz", _directory.Path);
        Change(Checkpoint, "indexes 140 140");

        Assert.StartsWith("note: entries 141 to 146 are beyond", await VerifyAsync(), StringComparison.Ordinal);
        await using ServerHost server = Open();
        await server.StartAsync().DefaultTimeout();
        await server.StopAsync().DefaultTimeout();
        Assert.Matches("^ok: .* 20 entries", await VerifyAsync());
    }

    // The server has stored a leader's snapshot, but DotNext has not flushed. The snapshot may be of a later term.
    [Theory]
    [InlineData("length 0")]
    [InlineData("indexes 10 10")]
    public async Task A_crash_after_the_installation_of_a_snapshot_leaves_valid_files(string checkpoint)
    {
        await Archives.ExtractStoredAsync("release-0.2.0-dotnext.tar.gz", _directory.Path);
        Change(Checkpoint, checkpoint);
        Change(State, "term 1");
        Array.ForEach(Directory.GetFiles(At("dotnext/log/metadata")), File.Delete);

        await VerifyAsync();
        await using ServerHost server = Open();
        await server.StartAsync().DefaultTimeout();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Every_step_of_the_first_start_leaves_valid_files(int step)
    {
        Directory.CreateDirectory(At("dotnext/log"));
        string[] created = [Members, State, Checkpoint, Replacing];
        Array.ForEach(created[..step], file => File.WriteAllBytes(At(file), []));

        Assert.False(new StoredFiles(At("dotnext")).Check(NodeBootstrap.StateJoined, default));
    }

    [Fact]
    public async Task Every_flipped_bit_in_the_member_file_is_detected()
    {
        await Archives.ExtractStoredAsync("release-0.5.0-dotnext.tar.gz", _directory.Path);
        string path = At(Members);
        Assert.NotNull(MemberFileFormat.Read(path));
        byte[] bytes = await File.ReadAllBytesAsync(path);
        for (int bit = 0; bit < bytes.Length * 8; bit++)
        {
            byte[] flipped = [.. bytes];
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            await File.WriteAllBytesAsync(path, flipped);
            Assert.True(MemberFileFormat.Read(path) is null, $"bit {bit}");
        }
    }

    private string At(string file) => Path.GetFullPath(Path.Combine(Data, file));

    private void Change(string file, string change)
    {
        string[] words = change.Split(' ');
        long[] numbers = [.. words.Skip(1).Select(static word => long.Parse(word, CultureInfo.InvariantCulture))];
        byte[] encoded = [.. numbers.SelectMany(BitConverter.GetBytes)];
        Action apply = words[0] switch
        {
            "length" => () => StoredDirectory.Cut(Data, file, numbers[0]),
            "flip" => () => StoredDirectory.Flip(Data, file, numbers[0]),
            "zeros" => () => StoredDirectory.Overwrite(Data, file, 0, new byte[new FileInfo(At(file)).Length]),
            "indexes" => () => StoredDirectory.Overwrite(Data, file, sizeof(int), encoded),
            "term" => () => StoredDirectory.Overwrite(Data, file, TermOffset, encoded),
            _ => () => StoredDirectory.Overwrite(Data, file, 0, encoded),
        };
        apply();
    }

    private async Task<string> VerifyAsync() =>
        (await InProcess.EndAsync(0, Data, null, "storage", "verify", "--data-dir", Data)).Out;

    private async Task RequireRefusedAsync(string file)
    {
        string before = Describe();
        foreach (string command in (string[])["verify", "inspect", "recover --yes --peers 127.0.0.1:24131"])
        {
            string line = await InProcess.FailAsync(Data, null, ["storage", .. command.Split(' '), "--data-dir", Data]);
            Assert.StartsWith($"error: --data-dir \"{Data}\": {At(file)} is corrupt: ", line, StringComparison.Ordinal);
        }

        Assert.Contains($"{At(file)} is corrupt: ", await FailToStartAsync(), StringComparison.Ordinal);
        Assert.Equal(before, Describe());

        // Some files are too large for a hash.
        string Describe() => string.Join('\n', new DirectoryInfo(Data).EnumerateFiles("*", SearchOption.AllDirectories)
            .Where(static one => !DirectoryLock.IsLockFile(one.Name))
            .Select(static one => $"{one.FullName} {one.Length} {one.LastWriteTimeUtc:O}").Order(StringComparer.Ordinal));
    }

    private async Task<string> FailToStartAsync()
    {
        await using ServerHost server = Open();
        ServerFailedException refused = await Assert.ThrowsAsync<ServerFailedException>(async () =>
        {
            await server.StartAsync().DefaultTimeout();
            await server.Completion.DefaultTimeout();
        });
        return refused.Message;
    }

    private ServerHost Open(Action<RaftServerOptions>? configure = null) => TestBed.Single(new VariableStore(), options =>
    {
        options.Address = new("127.0.0.1:24101");
        options.DataFolder = Data;
        options.Engine = new DotNextEngine();
        configure?.Invoke(options);
    });
}
