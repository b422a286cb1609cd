using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that the tests' own child processes start from a known state, and leave nothing behind.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class ChildServerTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [FactOn(Systems.Linux)]
    public async Task An_orphan_in_another_session_is_killed()
    {
        string status;
        await using (ChildServer parent = ChildServer.Run(
            _directory.Path, "sh", "-c", "(setsid sh -c 'echo orphan $$; exec sleep 600 > /dev/null 2>&1' &)"))
        {
            status = $"/proc/{(await parent.Out.WaitForAsync("orphan")).Split(' ')[1]}/status";
            Assert.Equal(0, await parent.EndAsync());
            Assert.Contains("VmRSS", await File.ReadAllTextAsync(status), StringComparison.Ordinal);
        }

        // A zombie has no memory.
        Exception? isGone = await Record.ExceptionAsync(
            async () => Assert.DoesNotContain("VmRSS", await File.ReadAllTextAsync(status), StringComparison.Ordinal));
        Assert.True(isGone is null or IOException, isGone?.Message);
    }

    [TheoryOn(Systems.Unix)]
    [InlineData("HUP", 1)]
    [InlineData("INT", 2)]
    [InlineData("TERM", 15)]
    public async Task A_child_has_the_default_signal_dispositions(string signal, int number)
    {
        await using ChildServer child = ChildServer.Run(_directory.Path, "sh", "-c", $"kill -s {signal} $$; exit 0");
        Assert.Equal(128 + number, await child.EndAsync());
    }
}
