using System.Diagnostics;

namespace RaftSim.Mutations;

/// <summary>Runs another program to completion.</summary>
internal static class Tool
{
    /// <summary>Returns its output. Throws <see cref="InvalidOperationException"/> with the output if it fails.</summary>
    public static string Run(string directory, string program, params string[] arguments)
    {
        using Process process = Process.Start(new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = directory, UseShellExecute = false, RedirectStandardOutput = true,
        })!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        if (process.ExitCode != 0)
        {
            throw new InvalidOperationException(
                $"{program} {string.Join(' ', arguments)} failed in {directory}\n{output}".TrimEnd());
        }

        return output;
    }
}
