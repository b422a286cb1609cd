using System.ComponentModel;
using System.Diagnostics;
using RaftSim.Cli.Processes;

namespace RaftSim.Cli.Commands.Restart;

/// <summary>The user's command that restarts one server. It inherits the standard streams of this process.</summary>
internal sealed class RestartProgram
{
    private const string Shell = "/bin/sh";
    private const string Placeholder = "$1";
    private const UnixFileMode AnyExecute = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    private readonly string _command;
    private readonly Terminal _terminal;

    // On Unix, the shell arguments that precede the server name.
    private readonly string[] _args;

    /// <summary>Resolves the program up front, so that a wrong name fails before any server is restarted.</summary>
    public RestartProgram(string command, Terminal terminal)
    {
        _command = command;
        _terminal = terminal;

        // Only a shell can run a script without a #! line.
        _args = IsInline || OperatingSystem.IsWindows() ? ["-c", command, "raftsim"] : ["-c", "exec \"$@\"", "raftsim", Locate()];
    }

    private bool IsInline => Normalized.Contains(Placeholder, StringComparison.Ordinal);

    private string Normalized => _command.Replace("${1}", Placeholder, StringComparison.Ordinal);

    /// <summary>Returns the command for a server, as the user would type it.</summary>
    public string CommandFor(string server) =>
        IsInline ? Normalized.Replace(Placeholder, server, StringComparison.Ordinal) : $"{_command} {server}";

    /// <summary>Runs the command. It is never killed, because that could leave a server stopped or half upgraded.</summary>
    public async Task RunAsync(string server, TimeSpan timeout, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        using Process process = new() { StartInfo = CreateStartInfo(server) };
        process.StartInfo.WorkingDirectory = _terminal.CurrentDirectory;
        try
        {
            process.Start();
            await process.WaitForExitAsync(cancellation).WaitAsync(timeout, _terminal.Time, cancellation);
        }
        catch (Win32Exception e)
        {
            throw new UsageException($"{CommandFor(server)} cannot be started: {e.Message}", e);
        }
        catch (TimeoutException e)
        {
            throw new UsageException(
                $"{CommandFor(server)} did not end within the -timeout of {(Duration)timeout}, and still runs as process "
                    + $"{process.Id}",
                e);
        }

        if (process.ExitCode != 0)
        {
            throw new UsageException($"{CommandFor(server)} failed with exit code {process.ExitCode}; check that {server} runs");
        }
    }

    // The Windows shell has no positional parameters, so the name is interpolated. Validating it prevents command injection.
    private ProcessStartInfo CreateStartInfo(string server)
    {
        if (!OperatingSystem.IsWindows())
        {
            return new(Shell, [.. _args, server]);
        }

        return server.All(static c => char.IsLetterOrDigit(c) || c is '-' or '_' or '.')
            ? WindowsShell.StartInfoOf(CommandFor(server), _terminal)
            : throw new UsageException($"\"{server}\": on Windows, a name must be letters, digits, '-', '_' and '.'");
    }

    private static bool IsExecutable(string path) =>
        File.Exists(path) && (OperatingSystem.IsWindows() || (File.GetUnixFileMode(path) & AnyExecute) != UnixFileMode.None);

    private string Locate()
    {
        string[] dirs = _command.Contains('/', StringComparison.Ordinal) ? [""] : _terminal.EnvVar("PATH")?.Split(':') ?? [];
        string localPath = Path.Combine(_terminal.CurrentDirectory, _command);
        return dirs.Select(dir => Path.Combine(_terminal.CurrentDirectory, dir, _command)).FirstOrDefault(IsExecutable)
            ?? throw new UsageException($"COMMAND \"{_command}\": " + (File.Exists(localPath), IsExecutable(localPath)) switch
            {
                (_, true) => $"is not in PATH; did you mean \"./{_command}\"?",
                (true, _) => "must be executable; chmod +x makes it so",
                _ => $"must be a program, or a line for the shell in single quotes with {Placeholder} for the server's name",
            });
    }
}
