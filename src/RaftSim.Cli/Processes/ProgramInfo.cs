using System.Reflection;
using RaftSim.Runtime;
using RaftSim.Simulation;

namespace RaftSim.Cli.Processes;

/// <summary>
/// This program's version, how to relaunch it, and the command to show users: <c>dotnet run</c> if it runs from a build output
/// directory, otherwise <c>raftsim</c>.
/// </summary>
internal static class ProgramInfo
{
    private const string DotnetRunCommand = "dotnet run --project src/RaftSim.Cli --";

    private static readonly DirectoryInfo? _project = ProjectOf(new(AppContext.BaseDirectory));
    private static readonly string _launchCommand = _project is null ? "raftsim" : DotnetRunCommand;

    /// <summary>The version, with <c>+COMMIT</c> appended if the commit was known at build time.</summary>
    public static string Version
    {
        get
        {
            Assembly program = typeof(ProgramInfo).Assembly;
            using StreamReader commit = new(program.GetManifestResourceStream("RaftSim.Cli.Commit") ?? Stream.Null);
            string version = program.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;
            return commit.ReadLine() is { } known ? $"{version}+{known}" : version;
        }
    }

    /// <summary>
    /// The executable and leading arguments that launch this program: its own executable, or dotnet with raftsim.dll.
    /// </summary>
    public static string[] Command
    {
        get
        {
            string library = Path.Combine(AppContext.BaseDirectory, "raftsim.dll");
            string? host = Environment.ProcessPath;
            string name = Path.GetFileNameWithoutExtension(host) ?? "";
            string dotnet = name is "dotnet" ? host! : "dotnet";
            return host is not null && (name is "raftsim" || !File.Exists(library)) ? [host] : [dotnet, library];
        }
    }

    /// <summary>Returns the command line with the given arguments.</summary>
    public static string CommandLineFor(string arguments) => $"{_launchCommand} {arguments}";

    /// <summary>Like <see cref="CommandLineFor"/>, but for any working directory, not only the root of the repository.</summary>
    public static string AbsoluteCommandLineFor(string arguments) => _project is { Name: "RaftSim.Cli" }
        ? $"dotnet run --project {Quote(_project.FullName)} -- {arguments}"
        : CommandLineFor(arguments);

    /// <inheritdoc cref="ShellArgument.Quote"/>
    public static string Quote(string argument) => ShellArgument.Quote(argument);

    /// <summary>Returns the result with a replay command that starts this program in the same way.</summary>
    public static SimulationResult WithReplayCommand(SimulationResult result) =>
        result with { ReplayCommand = result.ReplayCommand.Replace(DotnetRunCommand, _launchCommand, StringComparison.Ordinal) };

    // A build writes to PROJECT/bin/CONFIGURATION/FRAMEWORK. Tools, containers and other copies are elsewhere.
    private static DirectoryInfo? ProjectOf(DirectoryInfo output) =>
        output.Parent?.Parent is { Name: "bin", Parent: { } project }
        && File.Exists(Path.Combine(project.FullName, project.Name + ".csproj")) ? project : null;
}
