using RaftSim.Integration.Tests.Tls;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests both meanings of SIGHUP: an operator wants files read again, or the terminal has hung up.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class HangUpTests : IDisposable
{
    private const string Server = "server --name s1 --ephemeral --http 127.0.0.1:0 --rpc 127.0.0.1:0";
    private const string Cluster = "cluster --servers 2 --ephemeral --base-port 0";
    private const string OldToken = "the-old-token-of-the-file";
    private const string NewToken = "the-new-token-of-the-file";

    private readonly TestAuthority _authority = new();

    public void Dispose() => _authority.Dispose();

    [TheoryOn(Systems.Unix)]
    [InlineData(Server, 1)]
    [InlineData(Cluster, 2)]
    public async Task SIGHUP_reads_the_files_again(string command, int servers)
    {
        TlsOptions tls = _authority.Issue();
        await WriteTokenAsync(OldToken);
        await using ChildServer process = ChildServer.Start(
            _authority.PathOf(""),
            [
                .. command.Split(' '), "--acl-file", "acl.json", "--tls-ca-file", tls.CaFile, "--tls-cert-file", tls.CertFile,
                "--tls-key-file", tls.KeyFile,
            ]);
        string address = "";
        for (int i = 0; i < servers; i++)
        {
            address = await process.Out.WaitForUrlAsync();
        }

        _authority.Write(tls, "*.global.nomad");
        await WriteTokenAsync(NewToken);
        await process.SignalAsync("HUP");
        await process.Out.WaitForAsync("received SIGHUP: reloaded the certificates, reloaded the access file");
        await AskAsync(0, NewToken);
        Assert.Contains("403", await AskAsync(1, OldToken), StringComparison.Ordinal);

        await File.WriteAllTextAsync(tls.KeyFile, "");
        await File.WriteAllTextAsync(_authority.PathOf("acl.json"), """{"Tokens":[null]}""");
        await process.SignalAsync("HUP");
        await process.Out.WaitForAsync("received SIGHUP: kept the previous certificates, kept the previous access file");
        await process.Error.WaitForAsync("must contain a private key");
        await process.Error.WaitForAsync("--acl-file acl.json: must not have null");
        await AskAsync(0, NewToken);
        Assert.Equal(0, await process.TerminateAsync());

        // Only the new certificate has this name.
        async Task<string> AskAsync(int exit, string token) => (await InProcess.EndAsync(
            exit, _authority.PathOf(""), null, "server", "members", "-json", "-address", address, "-token", token,
            "-ca-cert", tls.CaFile, "-tls-server-name", "new.global.nomad")).Error;
    }

    [FactOn(Systems.Unix)]
    [Slow]
    public async Task SIGHUP_arrives_after_nohup()
    {
        await using ChildServer server =
            ChildServer.Run(_authority.PathOf(""), ["nohup", .. ChildServer.Command, .. Server.Split(' ')]);
        await server.Out.WaitForAsync("s1");

        await server.SignalAsync("HUP");

        await server.Out.WaitForAsync("received SIGHUP: has no certificates and no access file to reload");
    }

    [FactOn(Systems.Unix)]
    [Slow]
    public async Task A_cluster_stops_with_its_terminal()
    {
        // script makes the terminal. The shell in it acts like an interactive one, and reports the end through a named pipe.
        await File.WriteAllTextAsync(_authority.PathOf("session"), $"""
            stty rows 24 columns 100
            {ChildServer.CommandInShell} {Cluster} < /dev/tty &
            cluster=$!
            trap 'kill -HUP $cluster; wait $cluster; echo "exit code $?" > ended' HUP
            echo "process $cluster"
            wait
            """);
        await using ChildServer end =
            ChildServer.Run(_authority.PathOf(""), "sh", "-c", "mkfifo ended; echo ready; exec cat ended");
        await end.Out.WaitForAsync("ready");
        await using ChildServer terminal = ChildServer.Run(
            _authority.PathOf(""), OperatingSystem.IsLinux()
                ? ["script", "-qc", "exec sh session", "/dev/null"]
                : ["script", "-q", "/dev/null", "sh", "session"]);
        string id = (await terminal.Out.WaitForAsync("process ")).Split(' ')[^1];
        await terminal.Out.WaitForAsync("Web UI");
        await ChildServer.SignalAsync(id, "HUP");
        await terminal.Out.WaitForAsync("received SIGHUP");

        await terminal.KillAsync();

        Assert.Equal("exit code 0", await end.Out.WaitForAsync("exit code"));
    }

    [FactOn(Systems.Linux)]
    [Slow]
    public async Task The_keyboard_is_no_longer_read_after_an_ignored_hang_up()
    {
        await File.WriteAllTextAsync(_authority.PathOf("session"), $"""
            stty rows 24 columns 100
            trap '' HUP
            echo "process $$"
            exec {ChildServer.CommandInShell} {Cluster}
            """);
        await using ChildServer terminal =
            ChildServer.Run(_authority.PathOf(""), "script", "-qc", "exec sh session", "/dev/null");
        string id = (await terminal.Out.WaitForAsync("process ")).Split(' ')[^1];
        await terminal.Out.WaitForAsync("Ctrl+C");
        await Wait.UntilAsync(HasKeyboardThread);

        await ChildServer.SignalAsync($"{terminal.Id}", "KILL");

        await Wait.UntilAsync(() => !HasKeyboardThread());

        bool HasKeyboardThread() => Directory.GetDirectories($"/proc/{id}/task").Any(static task =>
        {
            try
            {
                return File.ReadAllText($"{task}/comm") is "keyboard\n";
            }
            catch (IOException)
            {
                return false;
            }
        });
    }

    private Task WriteTokenAsync(string secret) => File.WriteAllTextAsync(
        _authority.PathOf("acl.json"), $$"""{"Tokens":[{"Secret":"{{secret}}","Type":"management"}]}""");
}
