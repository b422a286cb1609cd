using RaftSim.Simulation;

/// <summary>Runs before <c>Main</c> in a program that has this package. .NET looks for this name, without a namespace.</summary>
#pragma warning disable CA1050, MA0047, RCS1110
internal static class StartupHook
#pragma warning restore CA1050, MA0047, RCS1110
{
    public static void Initialize() => RuntimeInternals.GiveEachThreadAGlobalQueue();
}
