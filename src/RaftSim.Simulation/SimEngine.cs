using System.Diagnostics.CodeAnalysis;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Recovery;
using RaftSim.Storage;

namespace RaftSim.Simulation;

/// <summary>
/// The consensus engine of a world's servers. The package RaftSim.Simulation.DotNext adds <c>SimEngine.DotNext</c>.
/// </summary>
public abstract class SimEngine
{
    internal const string BuiltInName = "builtin";

    [SuppressMessage("Design", "MA0017", Justification = "Another package of RaftSim derives from it, but users must not.")]
    internal SimEngine()
    {
    }

    /// <summary>The built-in engine, which is the default.</summary>
    public static SimEngine Builtin { get; } = new BuiltInEngine();

    /// <summary>The engine's name, as for <c>--engine</c>.</summary>
    public abstract string Name { get; }

    /// <summary>The C# expression for the engine, for the advice on how to replay a run.</summary>
    internal abstract string Code { get; }

    /// <summary>The names of all engines, also of those whose package is not loaded.</summary>
    internal static IReadOnlyList<string> Names => [BuiltInName, "dotnext"];

    internal bool IsBuiltIn => this is BuiltInEngine;

    /// <inheritdoc/>
    public sealed override string ToString() => Name;

    /// <summary>Returns one line for each setting that the engine does not support.</summary>
    internal virtual IReadOnlyList<string> Problems(ServerOptions options) => [];

    /// <summary>Opens the engine for a starting server; <see langword="null"/> if the server has it built in.</summary>
    internal virtual IEngineHost? Open(World world, SimServer server) => null;

    /// <summary>Returns the counterparts of the checkers that need the built-in engine's messages or majorities.</summary>
    internal virtual IChecker[] NewCheckers(IReadOnlyWorld world) => [];

    /// <summary>Opens the intact log of a stopped server with the code of <c>raftsim storage</c>.</summary>
    internal virtual IOfflineLog OpenOffline(LogReading server) => new BuiltInOfflineLog(server);

    /// <summary>
    /// Returns the configuration that a server will use if its whole log is committed, and the index of the last entry that has
    /// changed it. The built-in engine uses it at once (dissertation §4.1).
    /// </summary>
    internal virtual (LogIndex Index, Configuration Configuration) LatestConfiguration(SimServer server) =>
        (server.Status.ConfigurationIndex, server.Status.Configuration);

    private sealed class BuiltInEngine : SimEngine
    {
        public override string Name => BuiltInName;

        internal override string Code => "SimEngine.Builtin";
    }
}
