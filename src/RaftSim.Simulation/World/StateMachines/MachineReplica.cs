using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>A standalone state machine replica that belongs to no server, but is run in the same way as theirs.</summary>
internal sealed class MachineReplica
{
    private const int ChunkBytes = 256;

    private readonly StateMachineRunner _runner;

    /// <summary>Creates an empty state machine of the newest version.</summary>
    public MachineReplica(SimWorld world)
    {
        Machine = world.StateDirectories.Scratch.Open(world.Versions.NewestMachine());
        _runner = SimApplyStage.RunnerOf(new SessionMachine(Machine));
    }

    public IStateMachine Machine { get; }

    /// <summary>The number of log entries that it has applied.</summary>
    public int AppliedCount { get; set; }

    /// <summary>The last entry that it has applied.</summary>
    public AppliedEntry LastEntry { get; private set; }

    /// <summary>Whether it was restored from a snapshot.</summary>
    public bool IsRestored { get; private set; }

    /// <summary>Applies an entry; returns the result.</summary>
    public ReadOnlyMemory<byte> Apply(in AppliedEntry entry)
    {
        LastEntry = entry;
        return SimApplyStage.Apply(_runner, entry, server: null).Result;
    }

    /// <summary>Executes a query.</summary>
    public QueryResult Query(ReadOnlyMemory<byte> query) => _runner.Query(query);

    /// <summary>
    /// Restores another replica from a snapshot of this one. An action runs before the snapshot is read. Returns the error
    /// message, or an empty string. Does nothing if the state machine takes no snapshots.
    /// </summary>
    public string CopyTo(MachineReplica target, Action beforeReading)
    {
        Persist();
        SnapshotOpResult captured = _runner.CarryOut(new(1, SnapshotOpKind.Capture))!;
        if (captured.Length < 0)
        {
            return "";
        }

        target.LastEntry = LastEntry;
        target.IsRestored = true;
        string error = captured.Error;
        if (error.Length == 0)
        {
            beforeReading();
            Persist();
        }

        Step(target, SnapshotOpKind.BeginRestore, default);
        for (int read = ChunkBytes; read == ChunkBytes;)
        {
            byte[] chunk = new byte[ChunkBytes];
            read = Step(this, SnapshotOpKind.Read, chunk);
            Step(target, SnapshotOpKind.Restore, chunk.AsMemory(0, read));
        }

        Step(target, SnapshotOpKind.CommitRestore, default);
        _runner.CarryOut(new(1, SnapshotOpKind.Release));
        return error;

        int Step(MachineReplica replica, SnapshotOpKind kind, Memory<byte> buffer)
        {
            SnapshotOpResult? result = error.Length == 0 ? replica._runner.CarryOut(new(1, kind, default, buffer)) : null;
            error = result?.Error ?? error;
            return result?.Length ?? 0;
        }
    }

    // No server will open this state, so the checkpoint is empty.
    private void Persist() => (Machine as IDiskStateMachine)?.Persist(LastEntry.Index + LastEntry.IndexShift, []);
}
