using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;

namespace RaftSim.Cli.Processes;

/// <summary>Decides how the command of <c>var lock</c> is started.</summary>
internal static partial class CommandStart
{
    private const string UsualShell = "/bin/sh";

    // One program with its arguments: outside of quotes, nothing that joins or groups commands.
    [GeneratedRegex(
        """\A\s*(?<program>[\w./+-]+)([ \t]('[^']*'|"(\\.|[^"\\])*"|\\.|[<>]&|[^'"\\;&|()`\n])*)?\z""",
        RegexOptions.ExplicitCapture | RegexOptions.NonBacktracking,
        matchTimeoutMilliseconds: -1)]
    private static partial Regex SimpleLine { get; }

    /// <summary>Returns how to start a command, with or without a shell.</summary>
    public static async Task<ProcessStartInfo> OfAsync(string[] command, bool usesShell, Terminal terminal)
    {
        string line = string.Join(' ', command);
        ProcessStartInfo start = (OperatingSystem.IsWindows(), usesShell) switch
        {
            (true, true) => WindowsShell.StartOf(line, terminal),
            (true, false) => new(command[0], command[1..]),

            // A shell that stays between this program and the command would get the signals in its place.
            (false, true) => new(await ShellAsync(terminal), ["-c", IsProgram(line, terminal) ? "exec " + line : line]),

            // .NET would look for the program in its own and in the current folder before PATH.
            (false, false) => new(UsualShell, ["-c", "exec \"$@\"", "raftsim", .. command]),
        };
        start.WorkingDirectory = terminal.IsOfProcess ? "" : terminal.Folder;
        return start;
    }

    private static bool IsProgram(string line, Terminal terminal) =>
        SimpleLine.Match(line).Groups["program"] is { Success: true, Value: var name }
        && (name.Contains('/', StringComparison.Ordinal)
            || (terminal.Variable("PATH") ?? "").Split(':').Any(folder => File.Exists(Path.Combine(folder, name))));

    // The accounts of services have a shell that runs nothing, such as /bin/false.
    private static async Task<string> ShellAsync(Terminal terminal)
    {
        if (terminal.Variable("SHELL") is not ({ } shell and not UsualShell))
        {
            return UsualShell;
        }

        try
        {
            using Process trial = Process.Start(new ProcessStartInfo(shell, ["-c", "exit 42"])
            {
                UseShellExecute = false,
                RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
            })!;
            trial.StandardInput.Close();
            await trial.WaitForExitAsync();
            return trial.ExitCode == 42 ? shell : UsualShell;
        }
        catch (Exception e) when (e is Win32Exception or IOException)
        {
            return UsualShell;
        }
    }
}
