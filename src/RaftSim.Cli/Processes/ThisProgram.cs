using System.Reflection;
using RaftSim.Simulation;

namespace RaftSim.Cli.Processes;

/// <summary>
/// Names the version of this program, starts it again, and names the command that does so: a run from the sources if it was
/// built there, otherwise its own name.
/// </summary>
internal static class ThisProgram
{
    private const string FromSources = "dotnet run --project src/RaftSim.Cli --";

    private static readonly string _start = IsBuildOutput(new(AppContext.BaseDirectory)) ? FromSources : "raftsim";

    /// <summary>The version, followed by a plus and the commit if the build knew it.</summary>
    public static string Version
    {
        get
        {
            Assembly program = typeof(ThisProgram).Assembly;
            using StreamReader commit = new(program.GetManifestResourceStream("RaftSim.Cli.Commit") ?? Stream.Null);
            string version = program.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;
            return commit.ReadLine() is { } known ? $"{version}+{known}" : version;
        }
    }

    /// <summary>
    /// The file that starts this program as a process, and the arguments that must come first: an executable file, or
    /// dotnet with a library.
    /// </summary>
    public static string[] Command
    {
        get
        {
            string library = Path.Combine(AppContext.BaseDirectory, "raftsim.dll");
            string? host = Environment.ProcessPath;
            string name = Path.GetFileNameWithoutExtension(host) ?? "";
            return host is not null && (string.Equals(name, "raftsim", StringComparison.Ordinal) || !File.Exists(library))
                ? [host]
                : [string.Equals(name, "dotnet", StringComparison.Ordinal) ? host! : "dotnet", library];
        }
    }

    /// <summary>Returns the command line with the given arguments.</summary>
    public static string With(string arguments) => $"{_start} {arguments}";

    /// <summary>Returns an argument as a shell needs it: in quotation marks if it has special characters.</summary>
    public static string Quote(string argument)
    {
        if (argument.Length > 0 && argument.All(static letter => char.IsLetterOrDigit(letter) || "-_./:=,+%@".Contains(letter)))
        {
            return argument;
        }

        bool isPlain = OperatingSystem.IsWindows() || argument.All(static letter => !"\"$`\\!".Contains(letter));
        return isPlain ? $"\"{argument}\"" : $"'{argument.Replace("'", "'\\''", StringComparison.Ordinal)}'";
    }

    /// <summary>Returns the result with a replay command that starts this program in the same way.</summary>
    public static SimulationResult NameIn(SimulationResult result) =>
        result with { ReplayCommand = result.ReplayCommand.Replace(FromSources, _start, StringComparison.Ordinal) };

    // A build writes to PROJECT/bin/CONFIGURATION/FRAMEWORK. Tools, containers and other copies are elsewhere.
    private static bool IsBuildOutput(DirectoryInfo folder) => folder.Parent?.Parent is { Name: "bin", Parent: { } project }
        && File.Exists(Path.Combine(project.FullName, project.Name + ".csproj"));
}
