using System.Diagnostics;

namespace RaftSim.Cli.Processes;

/// <summary>Runs a line with the command interpreter of Windows.</summary>
internal static class WindowsShell
{
    /// <summary>
    /// Returns how to start the line. It is passed as it is, because cmd does not understand how .NET escapes arguments. With /s
    /// it removes only the outer quotes.
    /// </summary>
    public static ProcessStartInfo StartOf(string line, Terminal terminal) =>
        new(terminal.Variable("ComSpec") ?? "cmd.exe", $"/s /c \"{line}\"");
}
