using RaftSim.Integration.Tests.Cli;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests how the process of a program with its own server ends.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class HostingProgramTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    // If the disk fails, the exit code is not 0, so that a supervisor restarts the program. Windows does not let the
    // test delete a directory that is in use.
    [FactOn(Systems.Unix)]
    public async Task Disk_failure_ends_the_program_with_exit_code_1()
    {
        ServerHost.InitCluster(Path.Combine(_directory.Path, "data"));
        await using ChildServer program = Start("s1", HostingProgram.LoseDirectory);

        Assert.Equal(1, await program.EndAsync());

        Assert.Contains("s1 cannot continue: ", program.Out.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("s1", "log-0000000000000001.seg, offset 0: this is not the header of a log segment")]
    [InlineData("", "Name \"\": must")]
    [Slow]
    public async Task Failed_start_ends_the_program_with_one_line_and_exit_code_1(string name, string reason)
    {
        string data = Directory.CreateDirectory(Path.Combine(_directory.Path, "data")).FullName;
        await File.WriteAllBytesAsync(Path.Combine(data, "log-0000000000000001.seg"), new byte[4_096]);
        await using ChildServer program = Start(name);

        Assert.Equal(1, await program.EndAsync());

        Assert.Equal(1, program.Error.Text.Count(letter => letter is '\n'));
        Assert.StartsWith("error: ", program.Error.Text, StringComparison.Ordinal);
        Assert.Contains(reason, program.Error.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Stop_during_the_start_ends_the_program_with_exit_code_0()
    {
        await using ChildServer program = Start("s1", HostingProgram.StopEarly);

        Assert.Equal((0, ""), (await program.EndAsync(), program.Error.Text));
    }

    [Theory]
    [InlineData(HostingProgram.OwnExitCode, HostingProgram.Decline)]
    [InlineData(HostingProgram.OwnExitCode, HostingProgram.Decline, HostingProgram.Section)]
    [InlineData(1, HostingProgram.Section)]
    [Slow]
    public async Task Program_can_decline_the_handler_for_uncaught_failures(int exitCode, params string[] arguments)
    {
        await using ChildServer program = Start("", arguments);

        Assert.Equal(exitCode, await program.EndAsync());

        Assert.Equal(exitCode == 1, program.Error.Text.StartsWith("error: ", StringComparison.Ordinal));
    }

    [Fact]
    [Slow]
    public async Task A_full_heap_on_a_thread_of_the_server_ends_the_program_with_one_line()
    {
        await using ChildServer program = ChildServer.Start(
            "RaftSim.Integration.Tests.dll",
            _directory.Path,
            new Dictionary<string, string>(StringComparer.Ordinal) { ["DOTNET_GCHeapHardLimit"] = $"{32 << 20:x}" },
            ["s1", "data", HostingProgram.FillHeap]);

        Assert.Equal(
            (1, "error: out of memory, with a heap limit of 32 MiB: give the process more memory\n"),
            (await program.EndAsync(), program.Error.Text));
    }

    private ChildServer Start(string name, params string[] more) => ChildServer.Start(
        "RaftSim.Integration.Tests.dll",
        _directory.Path,
        new Dictionary<string, string>(StringComparer.Ordinal),
        [name, Path.Combine(_directory.Path, "data"), .. more]);
}
