using System.Buffers.Binary;
using System.Globalization;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;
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
    public async Task A_corrupt_file_is_refused(string file, string change)
    {
        await RunAsync();
        Change(file, change);
        await RequireRefusedAsync(file);
    }

    [Theory]
    [InlineData(Checkpoint)]
    [InlineData(State)]
    public async Task An_older_copy_of_a_file_is_refused(string file)
    {
        await RunAsync();
        byte[] older = await File.ReadAllBytesAsync(At(file));
        await RunAsync();
        await File.WriteAllBytesAsync(At(file), older);
        await RequireRefusedAsync(file);
    }

    [Fact]
    public async Task The_member_list_shows_that_an_empty_checkpoint_of_an_earlier_release_is_corrupt()
    {
        await RunAsync();
        Change(Replacing, "length 0");
        Change(Checkpoint, "length 0");
        await RequireRefusedAsync(Checkpoint);
    }

    [Fact]
    public async Task A_server_does_not_use_the_log_under_a_new_identity()
    {
        await RunAsync();
        Directory.Delete(At("server"), recursive: true);

        // The first attempt creates the identity.
        await FailToStartAsync();
        await RequireRefusedAsync("server");
    }

    [Fact]
    public async Task Entries_beyond_the_checkpoint_are_noted_and_discarded()
    {
        await RunAsync();
        byte[] checkpoint = File.ReadAllBytes(At(Checkpoint));
        byte[] marker = File.ReadAllBytes(At(Replacing));
        long last = new StoredEntries(At("dotnext/log")).ReadCheckpoint().Last;
        await RunAsync();
        await File.WriteAllBytesAsync(At(Checkpoint), checkpoint);
        await File.WriteAllBytesAsync(At(Replacing), marker);

        Assert.StartsWith($"note: entries {last + 1} to ", await VerifyAsync(), StringComparison.Ordinal);
        await RunAsync();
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
        await server.StartAsync().WaitAsync(TestBed.Timeout);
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

    // Release 0.4.0 decodes the list after the version, ignores the rest, and takes a marker below 1 for no replacement.
    [Fact]
    public async Task Files_are_migrated_to_a_format_that_release_0_4_0_reads_and_rewrites()
    {
        await Archives.ExtractStoredAsync("release-0.4.0-dotnext.tar.gz", _directory.Path);
        byte[] original = await File.ReadAllBytesAsync(At(Members));
        for (int start = 0; start < 2; start++)
        {
            await using (ServerHost server = Open())
            {
                await server.StartAsync().WaitAsync(TestBed.Timeout);
            }

            byte[] members = await File.ReadAllBytesAsync(At(Members));
            Assert.Equal(original.Length + 8, members.Length);
            Assert.Equal(original[..8], members[..8]);
            Assert.True(MemberList.Decode(members.AsMemory(8)).HasExactly(MemberList.Decode(original.AsMemory(8)).Names));
            byte[] marker = await File.ReadAllBytesAsync(At(Replacing));
            Assert.Equal((8, true), (marker.Length, BinaryPrimitives.ReadInt64LittleEndian(marker) < 0));

            await File.WriteAllBytesAsync(At(Members), original);
            Change(Replacing, "index 0");
            await VerifyAsync();
        }
    }

    [Fact]
    public void Every_flipped_bit_in_the_member_file_is_detected()
    {
        string path = Path.Combine(_directory.Path, "members");
        using MemberFile written = new(path);
        written.Save(MemberList.Of(["s1:4647", "s2:4647"]), 7);
        byte[] bytes = File.ReadAllBytes(path);
        for (int bit = 0; bit < bytes.Length * 8; bit++)
        {
            byte[] flipped = [.. bytes];
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            File.WriteAllBytes(path, flipped);
            using MemberFile read = new(path);
            Assert.True(read.Version < MemberFile.Provisional, $"bit {bit}");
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
        string Describe() => string.Join('\n', new DirectoryInfo(At("dotnext")).EnumerateFiles("*", SearchOption.AllDirectories)
            .Select(static one => $"{one.FullName} {one.Length} {one.LastWriteTimeUtc:O}").Order(StringComparer.Ordinal));
    }

    private async Task<string> FailToStartAsync()
    {
        await using ServerHost server = Open();
        ServerFailedException refused = await Assert.ThrowsAsync<ServerFailedException>(async () =>
        {
            await server.StartAsync().WaitAsync(TestBed.Timeout);
            await server.Completion.WaitAsync(TestBed.Timeout);
        });
        return refused.Message;
    }

    // Runs a cluster of one server until it has committed entries in a new term.
    private async Task RunAsync()
    {
        await using ServerHost server = Open();
        await server.StartAsync().WaitAsync(TestBed.Timeout);
        Assert.IsType<AutopilotConfigReply>(await TestBed.RetryAsync(
            () => server.RequestAsync(new GetAutopilotConfigRequest(Stale: false)), static reply => reply is ErrorReply));
    }

    private ServerHost Open()
    {
        ServerAddress address = new("127.0.0.1:24101");
        RaftServerOptions options = new()
        {
            Name = "s1",
            Address = address,
            DataFolder = Data,
            Engine = new DotNextEngine(),
            Transport = received => new LoopbackHub().Connect(address, received),
        };
        TestBed.Configure(options);
        return new ServerHost(options, new VariableStore());
    }
}
