using System.IO.Compression;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests processes that cannot create a file in the system's directory for temporary files.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class NoTempDirectoryTests : IDisposable
{
    private static readonly string _variable = OperatingSystem.IsWindows() ? "TMP" : "TMPDIR";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(Engines.Builtin, "--data-dir=data", "the state belongs to Large, but this cluster runs")]
    [InlineData(Engines.DotNext, "--data-dir=data", "the state belongs to Large, but this cluster runs")]
    [InlineData(Engines.Builtin, "--ephemeral", "more than 67108864 bytes need a temporary file; set VARIABLE to a directory.")]
    [InlineData(Engines.DotNext, "--ephemeral", "more than 67108864 bytes need a temporary file; set VARIABLE to a directory.")]
    public async Task Archives_are_saved_and_restored(string engine, string storage, string aboutLarge)
    {
        ServerHost.InitCluster(Path.Combine(_directory.Path, "data"));
        await using ChildServer server = Start(
            "server", "--name", "s1", "--http", "127.0.0.1:0", "--rpc", "127.0.0.1:0", "--engine", engine, storage,
            "--rpc-hold-timeout", "60s", "--request-timeout", "70s");
        string address = await server.Out.WaitForUrlAsync();
        await InProcess.EndAsync(0, _directory.Path, null, "operator", "snapshot", "save", "a.snap", "-address", address);
        await InProcess.EndAsync(0, _directory.Path, null, "operator", "snapshot", "restore", "a.snap", "-address", address);
        await using ChildServer inspection = Start("operator", "snapshot", "inspect", "a.snap");
        Assert.Equal(0, await inspection.EndAsync());

        string file = Path.Combine(_directory.Path, "a.snap");
        byte[] state = Archives.FilesOf(await File.ReadAllBytesAsync(file))["state.bin"];
        Array.Resize(ref state, 128 << 20);
        await using (GZipStream large = new(File.Create(file), CompressionLevel.NoCompression))
        {
            await large.WriteAsync(
                Archives.TarOf("""{"Version":1,"ID":"1","Size":134217728,"StateMachine":"Large"}"""u8.ToArray(), state));
        }

        (_, string error) =
            await InProcess.EndAsync(1, _directory.Path, null, "operator", "snapshot", "restore", "a.snap", "-address", address);
        aboutLarge = aboutLarge.Replace("VARIABLE", _variable, StringComparison.Ordinal);
        Assert.Contains($"500 (failed to restore from snapshot: {aboutLarge}", error.Split('\n')[^2], StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(_directory.Path, "raftsim-*", SearchOption.AllDirectories));
    }

    // A file in place of the directory stops the superuser, too, and Windows cannot create the directory.
    private ChildServer Start(params string[] args)
    {
        string missing = Path.Combine(_directory.Path, "missing");
        File.WriteAllText(missing, "");
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { [_variable] = missing };
        return ChildServer.Start(_directory.Path, environment, args);
    }
}
