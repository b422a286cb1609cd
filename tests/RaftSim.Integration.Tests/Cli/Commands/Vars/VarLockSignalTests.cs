using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that a command behaves under <c>var lock</c> as it does alone.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class VarLockSignalTests : IAsyncLifetime, IDisposable
{
    // Reports each signal. It has a worker, which must get none. A background job ignores SIGINT only once it has been
    // scheduled, so the worker inherits that instead.
    private const string Command = """
        trap '' INT
        sleep 600 & worker=$!
        for signal in HUP INT USR1 USR2 ALRM ABRT WINCH; do trap "echo got $signal" $signal; done
        trap 'kill $worker && echo got TERM beside the worker; exit 7' TERM
        echo ready $$ $PPID
        while kill -0 $worker; do wait; done
        """;

    // Each process holds the standard output open: an orphan in another session, a child without the environment, and the
    // command, which clears its own.
    private const string Scattered = """
        trap '' HUP INT TERM
        (setsid sh -c 'echo ready; exec sleep 600' &)
        env -i sh -c 'echo ready; sleep 600; :' &
        exec env -i sh -c 'echo ready; sleep 600; :'
        """;

    private readonly TempDirectory _directory = new();
    private ScriptedServer _server = null!;

    private string Lock => $"{ChildServer.CommandInShell} var lock {_server.Option} -ttl=1h a";

    public async Task InitializeAsync()
    {
        _server = await ScriptedServer.StartAsync(_ => ScriptedServer.Success);
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "job"), Command);
    }

    public async Task DisposeAsync() => await _server.DisposeAsync();

    public void Dispose() => _directory.Dispose();

    [FactOn(Systems.Linux)]
    public async Task Signals_reach_only_the_command()
    {
        await using ChildServer run = Start($"exec {Lock} sh job");
        await run.Out.WaitForAsync("ready");

        foreach (string signal in (string[])["HUP", "INT", "USR1", "USR2", "ALRM", "ABRT", "WINCH"])
        {
            await run.SignalAsync(signal);
            Assert.Equal($"got {signal}", await run.Out.WaitForAsync("got"));
        }

        Assert.Equal(7, await run.TerminateAsync());
        Assert.Equal("got TERM beside the worker", await run.Out.WaitForAsync("got"));
    }

    [FactOn(Systems.Linux)]
    [Slow]
    public async Task A_signal_for_the_group_arrives_once()
    {
        await using ChildServer run = Start($"exec setsid {Lock} sh job");
        await run.Out.WaitForAsync("ready");

        await ChildServer.SignalAsync($"-- -{run.Id}", "INT");
        Assert.Equal("got INT", await run.Out.WaitForAsync("got"));
        foreach (string signal in (string[])["USR1", "USR2", "INT"])
        {
            await run.SignalAsync(signal);
            Assert.Equal($"got {signal}", await run.Out.WaitForAsync("got"));
        }

        Assert.Equal(7, await run.TerminateAsync());
    }

    [FactOn(Systems.Linux)]
    [Slow]
    public async Task An_interrupt_aborts_the_script()
    {
        await using ChildServer script = ChildServer.Run(
            _directory.Path, "setsid", "bash", "-c", $"{Lock} 'echo ready; exec sleep 600'; exit 5");
        await script.Out.WaitForAsync("ready");

        await ChildServer.SignalAsync($"-- -{script.Id}", "INT");

        Assert.Equal(130, await script.EndAsync());
        Assert.Contains("lock-release", _server.Requests[^1], StringComparison.Ordinal);
    }

    // A job that a shell stops and continues, as with Ctrl+Z and bg, does both as a whole. So it does if only this program
    // gets the signals: its command must not run while no one renews the lock.
    [TheoryOn(Systems.Linux)]
    [InlineData("-- -")]
    [InlineData("")]
    [Slow]
    public async Task A_job_stops_and_continues(string target)
    {
        await using ChildServer shell = ChildServer.Run(
            _directory.Path, "bash", "-c", $"set -m; {Lock} sh job & wait $!; echo stopped; read -r; wait -f $!");
        string[] ids = (await shell.Out.WaitForAsync("ready")).Split(' ');

        await ChildServer.SignalAsync(target + ids[2], "TSTP");
        await shell.Out.WaitForAsync("stopped");
        Assert.Contains("State:\tT", await File.ReadAllTextAsync($"/proc/{ids[1]}/status"), StringComparison.Ordinal);
        await ChildServer.SignalAsync(target + ids[2], "CONT");

        await ChildServer.SignalAsync(ids[1], "TERM");
        await shell.Out.WaitForAsync("got TERM");
    }

    [TheoryOn(Systems.Linux)]
    [InlineData("", "KILL")]
    [InlineData("-- -", "KILL")]
    [InlineData("-- -", "STOP", "KILL")]
    [Slow]
    public async Task No_process_of_the_command_outlives_a_killed_holder(string target, params string[] signals)
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "job"), Scattered);
        await using ChildServer run = Start($"exec setsid {Lock} sh job");
        for (int process = 0; process < 3; process++)
        {
            await run.Out.WaitForAsync("ready");
        }

        foreach (string signal in signals)
        {
            await ChildServer.SignalAsync(target + run.Id, signal);
        }

        // This also waits for the end of the output.
        Assert.Equal(137, await run.EndAsync());
    }

    [FactOn(Systems.Linux)]
    [Slow]
    public async Task The_command_reads_the_input()
    {
        await using ChildServer run = Start($"exec {Lock} 'read -r code; exit $code'");

        await run.In.WriteLineAsync("9");

        Assert.Equal(9, await run.EndAsync());
    }

    [TheoryOn(Systems.Linux)]
    [InlineData("exec env --ignore-signal=CHLD SHELL=/bin/false")]
    [InlineData("mkdir gone; cd gone; rmdir ../gone; exec env --block-signal SHELL=/missing")]
    [Slow]
    public async Task The_parent_does_not_matter(string parent)
    {
        await using ChildServer run = Start($"{parent} {Lock} exit 3");

        Assert.Equal(3, await run.EndAsync());
    }

    private ChildServer Start(string line) => ChildServer.Run(_directory.Path, "sh", "-c", line);
}
