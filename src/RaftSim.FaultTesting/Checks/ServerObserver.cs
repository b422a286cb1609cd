using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Testing;

/// <summary>Follows the state machine of one real server through its restarts.</summary>
internal sealed class ServerObserver(int number, ResultComparison comparison, ClusterEvents events) : IApplyObserver
{
    private LogIndex _applied;
    private ServerFailedException? _failedCommand;

    public Lock Gate { get; } = new();

    public int Number => number;

    /// <summary>The first command for which Apply has thrown on this server; <see langword="null"/> for none.</summary>
    public ServerFailedException? FailedCommand => Volatile.Read(ref _failedCommand);

    /// <summary>The state machine of the latest start.</summary>
    public IStateMachine? Machine { get; private set; }

    /// <summary>Whether that is the upgraded version.</summary>
    public bool IsUpgraded { get; private set; }

    /// <summary>The last entry in the snapshot that it was last restored from; 0 for none.</summary>
    public LogIndex RestoredFrom { get; private set; }

    /// <summary>Records a start of the server, and returns its state machine.</summary>
    public IStateMachine Start(IStateMachine machine, bool isUpgraded)
    {
        IsUpgraded = isUpgraded;
        RestoredFrom = default;
        _applied = default;
        Machine = machine;
        return machine;
    }

    public void Applied(in AppliedEntry entry, in ApplyResult result)
    {
        _applied = entry.Index;
        comparison.RecordApplied(
            new(entry, result.Result, SessionMachine.IsForMachine(entry, result), number, RestoredFrom, IsUpgraded));
    }

    public void Failed(in AppliedEntry entry, Exception cause) => Interlocked.CompareExchange(
        ref _failedCommand, new(StateMachineRunner.ProblemOf(entry, cause), cause), null);

    public void Restored(LogIndex through)
    {
        _applied = through;
        RestoredFrom = through;
        events.RecordRestore();
    }

    /// <summary>Returns the state machine for a comparison. The caller holds <see cref="Gate"/>.</summary>
    public ServerReplica AsReplica() =>
        new(number, RestoredFrom, _applied, Machine!, new StateMachineRunner(new(Machine!)).Query);
}
