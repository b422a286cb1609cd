using System.Runtime.Versioning;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Storage;

namespace RaftSim.Integration.Tests.Storage;

/// <summary>Tests that a data directory belongs to one engine and one user.</summary>
[Deterministic]
public sealed class DirectoryOwnerTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private string Data => Path.Combine(_directory.Path, "s1");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(Engines.Builtin, Engines.DotNext)]
    [InlineData(Engines.DotNext, Engines.Builtin)]
    public void Another_engine_gets_no_directory_that_has_as_much_as_a_vote(string owner, string other)
    {
        Open(owner);
        StoredDirectory.Write(
            owner is Engines.Builtin ? Data : Path.Combine(Data, EngineMarker.ServerDirectory),
            [new(1, null, new HardState(new(3), StoredDirectory.Self), null, default)]);
        string before = StoredDirectory.Fingerprint(Data);

        DataFolderException refusal = Assert.Throws<DataFolderException>(() => Open(other));

        Assert.Contains($"to keep its data, use that Engine (--engine {owner})", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, StoredDirectory.Fingerprint(Data));
    }

    // The usual umask, 022, would let other users read them.
    [FactOn(Systems.Unix)]
    [UnsupportedOSPlatform("windows")]
    public void A_new_directory_and_its_log_are_accessible_only_to_their_owner()
    {
        const UnixFileMode Own = UnixFileMode.UserRead | UnixFileMode.UserWrite;

        StoredDirectory.Make(Data);

        Assert.Equal(Own | UnixFileMode.UserExecute, File.GetUnixFileMode(Data) & ~UnixFileMode.SetGroup);
        Assert.Equal(Own, File.GetUnixFileMode(Path.Combine(Data, StoredDirectory.First)));
    }

    private void Open(string engine)
    {
        RaftServerOptions options = new() { DataFolder = Data, Engine = Engines.Of(engine) };
        ((IDisposable)ServerResources.OpenDiskOf(options, new MemoryDisk(), static _ => { })).Dispose();
    }
}
