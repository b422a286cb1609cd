using System.CommandLine;
using Microsoft.Extensions.Logging;
using RaftSim.Cli.Hosting;
using RaftSim.Cli.Output;
using RaftSim.Cli.Settings;
using RaftSim.Runtime;
using Spectre.Console;

namespace RaftSim.Cli.Commands;

/// <summary><c>raftsim cluster</c>: several servers in this process, for trying things out.</summary>
internal static class LocalClusterCommand
{
    /// <summary>The name of the command.</summary>
    public const string Name = "cluster";

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal)
    {
        Command command = new(Name, "Runs a cluster of real servers in this process, each with its own ports and data, until "
            + "Ctrl+C. When restarted with the same directory, it keeps its data.\n\n"
            + "In a terminal, keys kill, start, pause and isolate servers, add one, and transfer leadership. A digit selects a "
            + "server, and the last line lists the keys that act on it.\n\n"
            + "Examples:\n"
            + "  raftsim cluster --servers 5 --data-dir five\n"
            + "  raftsim cluster --tls --acl\n"
            + "  raftsim cluster --engine dotnext --data-dir other\n"
            + "  raftsim cluster --ephemeral --base-port 0");
        SettingOptions options = new(command, KnownSettings.OfCluster);
        command.SetAction((parsed, _) => NonBlockingWriter.RunAsync(
            WithErrorsOnDisplay(terminal), inner => RunAsync(options.Read(parsed, inner), inner, new ReloadHandler(inner))));
        return command;
    }

    private static Terminal WithErrorsOnDisplay(Terminal terminal) =>
        terminal is { ReadKeys: not null, ErrorDisplay: not null, Display: { } display }
            ? terminal with { Error = new DisplayWriter(display) }
            : terminal;

    private static async Task<int> RunAsync(SettingValues values, Terminal terminal, ReloadHandler reload)
    {
        ProcessLimits.RequireAddresses();
        IAnsiConsole? display = terminal.ReadKeys is null ? null : terminal.Display;
        using ILoggerFactory loggers = LineLoggerProvider.CreateFactory(values, terminal, expectsFailures: display is not null);
        using IDisposable? export = MetricsExport.Start(values, terminal);
        await using ClusterRun run = new(values, terminal, loggers);
        using IDisposable subscription = run.Cluster.Subscribe((server, serverEvent) => run.Events.Add(server.Name, serverEvent));
        await run.StartAsync(reload.Interrupted);
        ClientHints hints = run.Hints;
        if (display is not null)
        {
            await using DisplayWriter lines = new(display);
            display.MarkupLine($"Web UI: [bold]{run.Addresses[0].Http}/ui/[/]");
            lines.WriteOneLine($"Data: {run.DataDir ?? "in memory"}");
            lines.WriteLine($"Engine: {run.Engine}");
            if (hints.Export is { } variables)
            {
                lines.WriteLine($"Clients: {variables}");
            }
        }
        else
        {
            AddressTable.Print(terminal, run.Addresses);
            terminal.Out.WriteLine($"Engine: {run.Engine}");
            terminal.Out.WriteLine($"Try: {hints.Curl}");
            terminal.Out.WriteLine("Ctrl+C stops the cluster.");
        }

        _ = IgnoredSettings.WarnOfStoredOverridesAsync(values, run.Cluster.Servers[0], hints, terminal.Time, reload.Interrupted);
        run.Begin(reload);
        await using ClusterConsole? keys = display is null ? null : new(run, display, terminal);
        await ShutdownWait.WaitAsync(run.Cluster.Completion, reload.Interrupted);
        return 0;
    }
}
