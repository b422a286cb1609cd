namespace RaftSim.Integration.Tests.Cli;

/// <summary>Lines that do the same in the shell of each system.</summary>
internal static class ShellLines
{
    /// <summary>Runs until it is stopped.</summary>
    public static string Forever => WaitFor("nothing");

    /// <summary>
    /// Ends when a file exists, or the directory is gone. Windows has no command that only waits, but ping does.
    /// </summary>
    public static string WaitFor(string file) => OperatingSystem.IsWindows()
        ? $"for /l %i in (1,1,600) do @if not exist {file} ping -n 2 127.0.0.1 >nul"
        : $"until test -e {file} || ! test -d \"$PWD\"; do sleep 0.05; done";

    /// <summary>Creates a file after a line has ended.</summary>
    public static string ThenCreate(string line, string file) =>
        OperatingSystem.IsWindows() ? $"({line}) & echo.>{file}" : $"{line}; touch {file}";

    /// <summary>Fails unless a file exists.</summary>
    public static string Require(string file) => OperatingSystem.IsWindows() ? $"if not exist {file} exit 1" : $"test -e {file}";
}
