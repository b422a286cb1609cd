using RaftSim.Server;
using RaftSim.Simulation.Directories;

namespace RaftSim.Simulation.Checkers;

/// <summary>Passes what the user's state machines do in a world to <see cref="ResultDeterminism"/>.</summary>
/// <param name="world">The world.</param>
/// <param name="commands">Generates the user's commands and queries.</param>
/// <param name="directories">Holds the on-disk states of the reference replicas.</param>
internal sealed class ReplicaComparison(IReadOnlyWorld world, UserCommands commands, TempDirectories directories)
    : IBuiltInChecker
{
    /// <inheritdoc/>
    public string Name => ResultDeterminism.Name;

    /// <inheritdoc/>
    public bool? HasJudged => commands.HasCustomCommands ? Results.HasChecked : null;

    public ResultDeterminism Results { get; } = new(
        ReplicaFactory.Of(world.Options.StateMachine, world.Options.UpgradedStateMachine, directories),
        () => commands.AreUserSupplied);

    /// <summary>Returns the state machine of a running server for a comparison.</summary>
    public static ServerReplica ReplicaOf(SimServer server)
    {
        SimApplyStage stage = server.Apply!;
        return new(server.Number, stage.RestoredIndex, stage.LastApplied, stage.Machine, stage.QueryNow);
    }

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners)
    {
        listeners.EntryApplied += HandleApplied;
        listeners.QueryBegun += HandleQueried;
        listeners.StateOpened += HandleOpened;
    }

    /// <summary>Compares the running servers with reference replicas, after the faults.</summary>
    public void CompareAtEnd()
    {
        ServerReplica[] servers = [.. world.Servers.Where(static server => server.Apply is not null).Select(ReplicaOf)];
        byte[][] queries = commands.SampleQueries();
        Results.RunFinalCheck(servers, queries, commands.ExtraCommands());
        bool expectsResults = commands.HasCustomCommands && queries.Length > 0 && Results.Log.Count > 0;
        if (expectsResults && Array.Find(servers, server => server.Applied >= Results.Last) is { } current
            && Array.TrueForAll(queries, query => current.Query(query).Result is null))
        {
            throw UserCommands.WorkloadError(
                $"none of {queries.Length} queries succeeds; {ByteFormatter.Of(queries[0])}: {current.Query(queries[0]).Error}");
        }
    }

    private void HandleApplied(SimServer server, in AppliedEntry entry, in ApplyResult result)
    {
        bool isCommand = SessionMachine.IsForMachine(entry, result);
        Results.HandleApplied(
            new(entry, result.Result, isCommand, server.Number, server.Apply!.RestoredIndex, server.Code.RunsNew));
    }

    private void HandleQueried(SimServer server, ReadOnlyMemory<byte> query, QueryResult result)
    {
        if (KnowsAllQueries(server))
        {
            Results.HandleQueried(new(server.Number, server.Apply!.RestoredIndex, server.Apply.LastApplied, query, result));
        }
    }

    private void HandleOpened(SimServer server)
    {
        if (KnowsAllQueries(server))
        {
            Results.HandleOpened(ReplicaOf(server), commands.SampleQueries());
        }
    }

    // An older version may know fewer.
    private bool KnowsAllQueries(SimServer server) =>
        commands.AreUserSupplied && (world.Options.UpgradedStateMachine is null || server.Code.RunsNew);
}
