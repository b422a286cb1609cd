using System.Runtime.Versioning;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that a process which lacks a permission or a resource names the cause and the way out.</summary>
[TestGroup(TestGroup.Bursty)]
[SupportedOSPlatform("linux")]
[Slow]
public sealed class RestrictedProcessTests : IDisposable
{
    private const string Server = "server --name s1 --http 127.0.0.1:0 --rpc 127.0.0.1:0";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [TheoryOn(Systems.Linux)]
    [InlineData(Server, "data/s1")]
    [InlineData(Server + " --engine dotnext", "data")]
    [InlineData("storage verify", "data/s1")]
    public async Task A_closed_directory_is_reported_with_its_owner_and_a_remedy(string command, string closed)
    {
        string data = Directory.CreateDirectory(Path.Combine(_directory.Path, "data", "s1")).FullName;
        string path = Path.Combine(_directory.Path, closed);
        File.SetUnixFileMode(path, UnixFileMode.None);

        // Without its capabilities, root obeys the permissions, too.
        string line = await FailAsync(
            $"{(Environment.IsPrivilegedProcess ? "setpriv --bounding-set=-all --inh-caps=-all" : "")} "
            + $"{ChildServer.CommandInShell} {command} --data-dir data/s1");

        Assert.Contains($"{path} belongs to {Environment.UserName} and has the mode 000", line, StringComparison.Ordinal);
        await using ChildServer remedy = ChildServer.Run(_directory.Path, "sh", "-c", line.Split("as root: ")[1]);
        Assert.Equal(0, await remedy.EndAsync());
        Assert.True(File.GetUnixFileMode(path).HasFlag(UnixFileMode.UserExecute));
        Assert.True(File.GetUnixFileMode(data).HasFlag(UnixFileMode.UserWrite));
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    [FactOn(Systems.Linux)]
    public async Task A_lack_of_addresses_is_not_blamed_on_the_heap()
    {
        // The portable build, because the native one needs fewer addresses.
        string program = ShellArgument.Quote(Path.Combine(AppContext.BaseDirectory, "raftsim.dll"));

        string line = await FailAsync($"ulimit -v 2097152; exec dotnet {program} {Server} --ephemeral");

        Assert.StartsWith("error: out of address space at the limit of 2048 MiB: remove that", line, StringComparison.Ordinal);
    }

    private async Task<string> FailAsync(string line)
    {
        await using ChildServer run = ChildServer.Run(_directory.Path, "sh", "-c", line);
        Assert.Equal(1, await run.EndAsync());
        return await run.Error.WaitForAsync("error: ");
    }
}
