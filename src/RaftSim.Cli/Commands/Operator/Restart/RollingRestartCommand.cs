using System.CommandLine;
using RaftSim.Cli.Api;
using RaftSim.Server;

namespace RaftSim.Cli.Commands.Restart;

/// <summary><c>raftsim operator rolling-restart</c>: reads the command line, and runs a <see cref="RollingRestart"/>.</summary>
internal static class RollingRestartCommand
{
    /// <summary>The option that allows restarting a cluster that cannot tolerate losing a voter.</summary>
    public const string AllowOutage = "--allow-outage";

    /// <summary>The option that allows a mix of servers with and without TLS.</summary>
    public const string TlsUpgrade = "--tls-upgrade";

    /// <summary>The option that lists the servers to skip.</summary>
    public const string Skip = "--skip";

    /// <summary>The option that names the directory for <see cref="StateArchives"/>.</summary>
    public const string SaveDir = "--save-dir";

    private const string Description = "Restarts or upgrades the servers one at a time, the leader last.\n\n"
        + "A server is restarted only while all are healthy and the cluster can lose it. The next one waits until it has "
        + "restarted, has caught up and votes again. With access control, this needs a management token.\n\n"
        + "Examples:\n"
        + "  raftsim operator rolling-restart -dry-run ./restart\n"
        + "  raftsim operator rolling-restart 'ssh $1 sudo systemctl restart raftsim'\n"
        + "  raftsim operator rolling-restart ./restart s1=10.0.0.1:4646 s2=10.0.0.2:4646 s3=10.0.0.3:4646";

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal)
    {
        Command command = ApiOptions.AddTo(new("rolling-restart", Description)
        {
            new Argument<string>("command")
            {
                Description = "Stops one server and starts it again: a program that gets the server's name as its argument, "
                    + "or a line for the shell with $1 in place of the name.",
            },
            new Argument<string[]>("server")
            {
                Description = "A server to restart: its name, id or Raft address, optionally followed by =HTTP_ADDRESS. "
                    + "By default, all servers of the cluster at --address. A token without TLS needs each HTTP_ADDRESS.",
            },
            ApiOptions.Flag("dry-run", "Checks the cluster and prints the steps, but changes nothing."),
            ApiOptions.Value(
                "timeout", "TIME", "The timeout of each wait for a response, the cluster, COMMAND or a server. Default: 2m."),
            new Option<string[]>(Skip)
            {
                Description = "Servers that are not restarted, such as those that an interrupted run has finished.",
                HelpName = "LIST",
            },
            new Option<bool>(
                AllowOutage) { Description = "Allows a cluster of one or two voters, whose writes pause meanwhile." },
            new Option<string?>(SaveDir)
            {
                Description = "First saves each server's own state to a new archive in DIR. Required during a divergence.",
                HelpName = "DIR",
            },
            new Option<bool>(TlsUpgrade) { Description = "Sends the token unencrypted to listed servers that have no TLS yet." },
        });
        command.SetAction((parsed, _) => RunAsync(parsed, terminal));
        return command;
    }

    private static async Task<int> RunAsync(ParseResult parsed, Terminal terminal)
    {
        CommandTimeout timeout = CommandTimeout.Parse(parsed.GetValue<string?>("--timeout"), TimeSpan.FromMinutes(2), terminal);
        RestartProgram program = new(parsed.GetRequiredValue<string>("command"), terminal);
        CancellationToken interrupted = terminal.CatchInterruption();
        using ServerFinder finder = new(parsed, timeout, terminal);
        RollingRestart? run = null;
        try
        {
            IReadOnlyList<RestartServer> servers = await finder.FindAsync(parsed.GetValue<string[]>("server") ?? [], interrupted);
            IEnumerable<ServerLabel> labels = servers.Select(static server => server.Label);
            IEnumerable<string> skipped = (parsed.GetValue<string[]>(Skip) ?? []).SelectMany(static list => list.Split(','))
                .Select(name => new ServerSelector(name, labels).Require($"{Skip} ").Name);
            run = new(servers, skipped, program, terminal, interrupted)
            {
                Timeout = timeout.Value,
                AllowsOutage = parsed.GetValue<bool>(AllowOutage),
                Archives = parsed.GetValue<string?>(SaveDir) is { } directory
                    ? new(OptionFile.PathOf(directory, terminal.CurrentDirectory), terminal)
                    : null,
            };
            await (parsed.GetValue<bool>("--dry-run") ? run.PrintStepsAsync() : run.RunAsync());
            return 0;
        }
        catch (Exception e) when (e is UsageException or OperationCanceledException)
        {
            string reason = interrupted.IsCancellationRequested ? "interrupted" : e.Message;
            string skipHint = run is { Finished.Count: > 0 } ? $" with {Skip} {string.Join(',', run.Finished)}" : "";
            throw new UsageException(run is { Current: { } current }
                ? $"stopped at {current}: {reason}. To continue, repeat the command{skipHint}"
                : $"nothing was restarted: {reason}", e);
        }
    }
}
