using System.Diagnostics;

namespace RaftSim.Cli.Processes;

/// <summary>Runs a command line with the Windows command interpreter.</summary>
internal static class WindowsShell
{
    /// <summary>
    /// Returns the start info for a command line. The line is passed verbatim, because cmd does not understand .NET's argument
    /// escaping. With /s, cmd strips only the outer quotes.
    /// </summary>
    public static ProcessStartInfo StartInfoOf(string line, Terminal terminal) =>
        new(terminal.EnvVar("ComSpec") ?? "cmd.exe", $"/s /c \"{line}\"");
}
