using System.Runtime.Versioning;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Storage;

/// <summary>Tests that other users cannot read what servers and commands store. The usual umask, 022, would let them.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class FileModeTests : IDisposable
{
    private const UnixFileMode OwnFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode OwnDirectory = OwnFile | UnixFileMode.UserExecute;

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [TheoryOn(Systems.Unix)]
    [ClassData(typeof(DefaultEngine))]
    public async Task Stored_data_is_accessible_only_to_its_owner(string engine)
    {
        await using InProcess cluster = InProcess.Start(
            _directory.Path, "cluster", "--servers", "1", "--base-port", "0", "--data-dir", "new/parents/data", "--engine",
            engine);
        string address = (await cluster.Out.WaitForAsync("http://")).Split(' ').First(word => word.Contains("http://"));
        await InProcess.EndAsync(0, _directory.Path, null, "operator", "snapshot", "save", "a.snap", "-address", address);

        // A restore is followed by a snapshot.
        await InProcess.EndAsync(0, _directory.Path, null, "operator", "snapshot", "restore", "a.snap", "-address", address);
        Assert.Equal(0, await cluster.InterruptAsync());

        FileSystemInfo[] all = new DirectoryInfo(_directory.Path).GetFileSystemInfos("*", SearchOption.AllDirectories);
        AssertEach(
            ["parents", ".lock", "log-0000000000000001.seg", "cluster.json", "a.snap"],
            name => Assert.Contains(all, one => one.Name.StartsWith(name, StringComparison.Ordinal)));
        Assert.Empty(all
            .Where(static one => (one.UnixFileMode & ~UnixFileMode.SetGroup) != (one is DirectoryInfo ? OwnDirectory : OwnFile))
            .Select(static one => one.FullName));
    }

    [FactOn(Systems.Unix)]
    public void An_existing_directory_keeps_its_mode()
    {
        const UnixFileMode Shared = OwnDirectory | UnixFileMode.GroupRead | UnixFileMode.GroupExecute;
        File.SetUnixFileMode(_directory.Path, Shared);
        using FileDisk disk = new(_directory.Path, static _ => { });
        Assert.Equal(Shared, File.GetUnixFileMode(_directory.Path));
    }

    // A temporary file is private in the moment in which it has a name, too.
    [FactOn(Systems.Unix)]
    public void A_temporary_file_is_for_its_owner_only()
    {
        using FileStream file = Assert.IsType<FileStream>(TemporaryFile.Open(server: null));
        Assert.Equal(OwnFile, File.GetUnixFileMode(file.SafeFileHandle));
    }
}
