using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests servers as jobs of an interactive shell in a terminal.</summary>
/// <remarks>The stress mode <c>pauses</c> does not apply: the shell takes the terminal from a job that SIGSTOP stops.</remarks>
[TestGroup(TestGroup.Bursty)]
public sealed class JobControlTests : IDisposable
{
    private const string Cluster = "cluster --servers 1 --ephemeral --base-port 0 --election-timeout 300ms";
    private const string Server = "server --name s1 --ephemeral --http 127.0.0.1:0 --rpc 127.0.0.1:0";
    private const string KeyHelp = "stop all";
    private const string CtrlC = "\u0003";
    private const string CtrlZ = "\u001a";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [FactOn(Systems.Linux)]
    public async Task A_cluster_serves_in_the_background_and_reads_keys_in_the_foreground()
    {
        await using ChildServer shell = await StartShellAsync();
        await TypeAsync(shell, $"{WithParent(Cluster)} &\n");
        string address = await shell.Out.WaitForUrlAsync();
        await AssertRunningAsync(shell, address);
        Assert.DoesNotContain(KeyHelp, shell.Out.Text, StringComparison.Ordinal);

        await TypeAsync(shell, "fg\n");
        await shell.Out.WaitForAsync($"{new Uri(address).Authority}  ");
        await TypeAsync(shell, "c");
        await shell.Out.WaitForAsync("was cut off");

        await TypeAsync(shell, CtrlZ);
        await shell.Out.WaitForAsync("Stopped");
        await TypeAsync(shell, "bg\n");
        await AssertRunningAsync(shell, address);

        await TypeAsync(shell, "fg\n");
        await shell.Out.WaitForAsync($"{new Uri(address).Authority}  ");
        await TypeAsync(shell, "c");
        await shell.Out.WaitForAsync("was reconnected");
        Assert.Contains(KeyHelp, shell.Out.Text, StringComparison.Ordinal);
    }

    [FactOn(Systems.Linux)]
    [Slow]
    public async Task A_suspended_server_continues_in_the_background()
    {
        await using ChildServer shell = await StartShellAsync();
        await TypeAsync(shell, $"{WithParent(Server)}\n");
        string address = await shell.Out.WaitForUrlAsync();

        await TypeAsync(shell, CtrlZ);
        await shell.Out.WaitForAsync("Stopped");
        await TypeAsync(shell, "bg\n");

        await AssertRunningAsync(shell, address);
    }

    [FactOn(Systems.Linux)]
    [Slow]
    public async Task A_cluster_ignores_arrow_keys_and_restores_the_mode_of_the_terminal()
    {
        await using ChildServer shell = await StartShellAsync();
        await TypeAsync(
            shell, $"old=$(stty -g); {ChildServer.CommandInShell} {Cluster}; test $old = $(stty -g); echo differs=$?\n");
        string address = await shell.Out.WaitForUrlAsync();
        await shell.Out.WaitForAsync($"{new Uri(address).Authority}  ");

        // The last letter of the arrow to the right is the key that would reconnect the server.
        await TypeAsync(shell, "c\eOC");
        await shell.Out.WaitForAsync("was cut off");
        await TypeAsync(shell, "k");
        string next = await shell.Out.WaitForAsync(static line =>
            line.Contains("was killed", StringComparison.Ordinal) || line.Contains("was reconnected", StringComparison.Ordinal));
        Assert.Contains("was killed", next, StringComparison.Ordinal);
        await TypeAsync(shell, CtrlC);

        Assert.EndsWith("differs=0", await shell.Out.WaitForAsync("differs="), StringComparison.Ordinal);
    }

    // Like "dotnet run", the parent stops if its child provokes a signal for the job.
    private static string WithParent(string arguments) => $"sh -c '{ChildServer.CommandInShell} {arguments}; exit'";

    private static async Task TypeAsync(ChildServer shell, string keys)
    {
        await shell.In.WriteAsync(keys);
        await shell.In.FlushAsync();
    }

    private static async Task AssertRunningAsync(ChildServer shell, string address)
    {
        await TestWeb.RequireAsync("GET", $"{address}/ui/");
        await TypeAsync(shell, "jobs | tr '[:lower:]' '[:upper:]'\n");
        Assert.Contains("RUNNING", await shell.Out.WaitForAsync("SH -C"), StringComparison.Ordinal);
    }

    // With tostop, output alone would stop a job in the background.
    private async Task<ChildServer> StartShellAsync()
    {
        ChildServer shell = ChildServer.Run(
            _directory.Path, "script", "-qc", "stty rows 24 columns 200 tostop; HISTFILE= LC_ALL=C exec bash --norc -i",
            "/dev/null");
        await TypeAsync(shell, "echo ready=$?\n");
        await shell.Out.WaitForAsync("ready=0");
        return shell;
    }
}
