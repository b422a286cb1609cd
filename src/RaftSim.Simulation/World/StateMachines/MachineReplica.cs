using System.Globalization;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>A standalone state machine replica that belongs to no server, but is run in the same way as theirs.</summary>
internal sealed class MachineReplica(IStateMachine machine)
{
    private const int ChunkBytes = 256;

    private readonly StateMachineRunner _runner = SimApplyStage.RunnerOf(new SessionMachine(machine));

    public IStateMachine Machine => machine;

    /// <summary>The number of log entries that it has applied.</summary>
    public int AppliedCount { get; set; }

    /// <summary>The last entry that it has applied.</summary>
    public AppliedEntry LastEntry { get; private set; }

    /// <summary>The events that it has published for that entry.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> LastEvents { get; private set; } = [];

    /// <summary>Returns the violation for a state machine that has thrown in Apply.</summary>
    public static ViolationException Threw(string subject, in AppliedEntry entry, Exception cause) => new(
        SimEventLoop.NothingThrows,
        $"{subject} threw when it applied the command {ByteFormatter.Of(entry.Payload.Span)} at index {entry.Index}: {cause}");

    /// <summary>Applies an entry; returns the result.</summary>
    public ReadOnlyMemory<byte> Apply(in AppliedEntry entry)
    {
        LastEntry = entry;
        try
        {
            ApplyResult applied = _runner.Apply(entry);
            LastEvents = applied.Events?.Events ?? [];
            return applied.Result;
        }
        catch (InvariantException exception) when (exception.InnerException is { } cause && entry.Restore is null)
        {
            throw Threw("a replica of the state machine", entry, cause);
        }
    }

    /// <summary>Executes a query.</summary>
    public QueryResult Query(ReadOnlyMemory<byte> query) => _runner.Query(query);

    /// <summary>
    /// Restores another replica from a snapshot of this one, unless the state machine takes no snapshots. The error is empty if
    /// there was none.
    /// </summary>
    /// <param name="target">The other replica.</param>
    /// <param name="beforeReading">Runs between the capture and the reading of the snapshot.</param>
    /// <param name="savingCulture">The culture in which the snapshot is taken. It is loaded in the current one.</param>
    /// <param name="commits">Whether the restore is committed, or else abandoned.</param>
    public (bool IsRestored, string Error) CopyTo(
        MachineReplica target, Action? beforeReading, CultureInfo savingCulture, bool commits = true)
    {
        CultureInfo loadingCulture = CultureInfo.CurrentCulture;
        AppliedEntry last = LastEntry;
        string types = (machine as SimpleStateMachine)?.StateTypes ?? "";
        string error = "";
        Persist();
        if (Step(this, SnapshotOpKind.Capture, default) < 0)
        {
            return (false, "");
        }

        if (error.Length == 0 && beforeReading is not null)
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

        Step(target, commits ? SnapshotOpKind.CommitRestore : SnapshotOpKind.AbandonRestore, default);
        _runner.CarryOut(new(1, SnapshotOpKind.Release));
        if (commits)
        {
            target.LastEntry = last;
        }

        return (true, error);

        int Step(MachineReplica replica, SnapshotOpKind kind, Memory<byte> buffer)
        {
            CultureInfo.CurrentCulture = replica == this ? savingCulture : loadingCulture;
            SnapshotOp op = new(1, kind, last.Index + last.RestoreIndexOffset, buffer) { StateTypes = types };
            SnapshotOpResult? result = error.Length == 0 ? replica._runner.CarryOut(op) : null;
            CultureInfo.CurrentCulture = loadingCulture;
            error = result?.Error ?? error;
            return result?.Length ?? 0;
        }
    }

    // No server will open this state, so the checkpoint is empty.
    private void Persist() => (Machine as IDiskStateMachine)?.Persist(LastEntry.Index + LastEntry.RestoreIndexOffset, []);
}
