using System.Collections;
using System.Runtime.InteropServices;
using RaftSim.Cli.Processes;

namespace RaftSim.Cli;

/// <summary>
/// Replaces the running program by a new start of itself. The process stays the same, with its number, terminal, pipes and
/// parent. So signals and the exit code need no forwarding.
/// </summary>
internal static partial class ProcessRestart
{
    /// <summary>Returns the environment variables of this start.</summary>
    public static Dictionary<string, string> Variables()
    {
        Dictionary<string, string> environment = new(StringComparer.Ordinal);
        foreach (DictionaryEntry variable in Environment.GetEnvironmentVariables())
        {
            environment[(string)variable.Key] = (string?)variable.Value ?? "";
        }

        return environment;
    }

    /// <summary>
    /// Starts the program again with the same arguments. Returns only if that is not possible, as on Windows.
    /// </summary>
    /// <param name="environment">All environment variables of the new start.</param>
    public static void Run(IReadOnlyDictionary<string, string> environment)
    {
        if (!OperatingSystem.IsWindows())
        {
            ClosePort();
            string[] command = [.. ThisProgram.Command, .. Environment.GetCommandLineArgs()[1..]];
            IEnumerable<string> variables = environment.Select(variable => $"{variable.Key}={variable.Value}");
            _ = Execute(command[0], [.. command, null], [.. variables, null]);
        }
    }

    // The runtime opens a port for diagnostic tools, which is a file. It removes the file only at a normal end, and a new start
    // with the same process number cannot open the port while the file exists.
    private static void ClosePort()
    {
        try
        {
            string[] files = Directory.GetFiles(Path.GetTempPath(), $"dotnet-diagnostic-{Environment.ProcessId}-*-socket");
            Array.ForEach(files, File.Delete);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Then diagnostic tools cannot attach, but the program runs.
        }
    }

    [LibraryImport("libc", EntryPoint = "execve", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execute(string file, string?[] args, string?[] environment);
}
