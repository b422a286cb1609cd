using RaftSim.Cli;
using RaftSim.Cli.Output;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the program with outputs that fail, with stray signals, and without a current directory.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class ProcessEnvironmentTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_server_needs_no_output(bool hangs)
    {
        TaskCompletionSource ended = new();
        await using FailingWriter output = new(() => ended.Task.Wait(hangs ? Timeout.Infinite : 0));
        int port = ChildServer.FreePorts(1)[0];
        await using InProcess server = InProcess.StartWith(
            _directory.Path, terminal => terminal with { Out = output, Error = output },
            $"server --name s1 --ephemeral --http 127.0.0.1:{port} --rpc 127.0.0.1:0 --log-level debug".Split(' '));
        await Wait.UntilAsync(
            () => Record.ExceptionAsync(
                () => TestWeb.RequireAsync("PUT", $"http://127.0.0.1:{port}/v1/var/a", """{"Items":{"k":"v"}}""")),
            static failure => failure is null);

        Assert.Equal(0, await server.InterruptAsync());
        ended.SetResult();
    }

    [Fact]
    public async Task Dropped_lines_are_counted()
    {
        int calls = 0;
        await using FailingWriter output = new(() => ++calls > 2);
        Terminal terminal = new() { Out = output, Error = TextWriter.Null, CurrentDirectory = "", Time = RunningTime.Clock };

        await NonBlockingWriter.RunAsync(terminal, own =>
        {
            Array.ForEach(["one", "two", "three"], own.Out.WriteLine);
            return Task.FromResult(0);
        });

        Assert.Equal("three", await ((OutputLines)output.Inner).WaitForAsync(""));
        await ((OutputLines)output.Inner).WaitForAsync("warning: 2 lines were dropped");
    }

    [FactOn(Systems.Unix)]
    public async Task A_server_survives_stray_signals()
    {
        await using ChildServer server = WithoutDirectory("server --name s1 --ephemeral --http 127.0.0.1:0 --rpc 127.0.0.1:0");
        await server.Out.WaitForAsync("leads in term");

        foreach (string signal in "USR1 USR2 ALRM VTALRM PROF XCPU XFSZ PIPE HUP".Split(' '))
        {
            await server.SignalAsync(signal);
        }

        await server.Out.WaitForAsync("received SIGHUP");
        Assert.Equal(0, await server.TerminateAsync());
    }

    [Theory]
    [InlineData("cluster")]
    [InlineData("tls ca create")]
    [InlineData("storage inspect --data-dir s1")]
    [InlineData("operator snapshot inspect backup")]
    [InlineData("simulate --seed 1 --html run.html")]
    public async Task A_relative_path_needs_a_current_directory(string command) => Assert.EndsWith(
        "must be a full path, because the current directory was deleted",
        await InProcess.FailAsync("", null, command.Split(' ')),
        StringComparison.Ordinal);

    private ChildServer WithoutDirectory(string command) => ChildServer.Run(
        _directory.Path, "sh", "-c", $"mkdir gone; cd gone; rmdir ../gone; exec {ChildServer.CommandInShell} {command}");

    private sealed class FailingWriter(Func<bool> works) : DelegatingWriter(new OutputLines())
    {
        public override void Write(string? value) => Inner.Write(works() ? value : throw new IOException("the disk is full"));
    }
}
