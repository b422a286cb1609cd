using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;

namespace RaftSim.Cli.Processes;

/// <summary>Builds the <see cref="ProcessStartInfo"/> for the command of <c>var lock</c>.</summary>
internal static partial class CommandStartInfo
{
    private const string DefaultShell = "/bin/sh";

    // A simple command: one program and its arguments, with no unquoted operators that chain or group commands.
    [GeneratedRegex(
        """\A\s*(?<program>[\w./+-]+)([ \t]('[^']*'|"(\\.|[^"\\])*"|\\.|[<>]&|[^'"\\;&|()`\n])*)?\z""",
        RegexOptions.ExplicitCapture | RegexOptions.NonBacktracking,
        matchTimeoutMilliseconds: -1)]
    private static partial Regex SimpleCommand { get; }

    /// <summary>Returns the start info for a command, with or without a shell.</summary>
    public static async Task<ProcessStartInfo> OfAsync(string[] command, bool usesShell, Terminal terminal)
    {
        string line = string.Join(' ', command);
        ProcessStartInfo start = (OperatingSystem.IsWindows(), usesShell) switch
        {
            (true, true) => WindowsShell.StartInfoOf(line, terminal),
            (true, false) => new(command[0], command[1..]),

            // Use exec where possible: an intermediate shell would receive the signals instead of the command.
            (false, true) => new(await ShellAsync(terminal), ["-c", IsProgram(line, terminal) ? "exec " + line : line]),

            // Let the shell resolve the program: .NET would search the application directory and the current directory before
            // PATH.
            (false, false) => new(DefaultShell, ["-c", "exec \"$@\"", "raftsim", .. command]),
        };
        start.WorkingDirectory = terminal.OwnsProcess ? "" : terminal.CurrentDirectory;
        return start;
    }

    private static bool IsProgram(string line, Terminal terminal) =>
        SimpleCommand.Match(line).Groups["program"] is { Success: true, Value: var name }
        && (name.Contains('/', StringComparison.Ordinal)
            || (terminal.EnvVar("PATH") ?? "").Split(':').Any(directory => File.Exists(Path.Combine(directory, name))));

    // Probes $SHELL first, because service accounts have a shell that runs nothing, such as /bin/false.
    private static async Task<string> ShellAsync(Terminal terminal)
    {
        string? shell = terminal.EnvVar("SHELL");
        if (shell is null or DefaultShell)
        {
            return DefaultShell;
        }

        try
        {
            using Process probe = Process.Start(new ProcessStartInfo(shell, ["-c", "exit 42"])
            {
                UseShellExecute = false,
                RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
            })!;
            probe.StandardInput.Close();
            await probe.WaitForExitAsync();
            return probe.ExitCode == 42 ? shell : DefaultShell;
        }
        catch (Exception e) when (e is Win32Exception or IOException)
        {
            return DefaultShell;
        }
    }
}
