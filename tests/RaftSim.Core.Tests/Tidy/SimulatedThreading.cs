namespace RaftSim.Core.Tests.Tidy;

/// <summary>
/// The simulator's only exemption from the ban on threads, tasks, clocks, <see cref="Random"/> and mutable statics: the code that
/// stands in for them, and the host of the user's services. .editorconfig names the same directories.
/// </summary>
internal static class SimulatedThreading
{
    /// <summary>The files of the exempt directories.</summary>
    public static IReadOnlyList<string> Files { get; } = SourceTree.Files(
        "src/RaftSim.Simulation/Hardware/Threading", "src/RaftSim.Simulation/World/Threading",
        "src/RaftSim.Simulation/World/Hosting");

    private static readonly string[] _types = [.. Files.Select(SourceTree.Lines).SelectMany(TypeNames.DeclaredIn)];

    /// <summary>Returns whether a type of the simulator is declared in those files.</summary>
    public static bool Declares(Type type) =>
        type.DeclaringType is { } outer ? Declares(outer) : _types.Contains(type.Name.Split('`')[0], StringComparer.Ordinal);
}
