namespace RaftSim.Server;

/// <summary>
/// A state machine that keeps its state on disk, so that a restart applies only the commands that it has not made durable. There
/// is one rule: <b>the state on disk changes only together with a checkpoint</b>, in <see cref="Persist"/> and in
/// <see cref="IDiskSnapshotSink.Commit"/>. Keep a transaction open in between. A crash or <see cref="IDisposable.Dispose"/> must
/// drop it; Raft's log has those commands.
/// </summary>
/// <remarks>
/// A checkpoint is the server's own part of the state: the index, client sessions, idempotency keys, cluster time and checksum.
/// The server disposes the state machine when it stops, even if <see cref="Open"/> has thrown. A service provider may dispose it
/// again.
/// </remarks>
public interface IDiskStateMachine : IStateMachine, IDisposable
{
    /// <summary>
    /// The index of the latest call of <see cref="Persist"/> that is durable, for a store that syncs in the background. The
    /// server keeps the log entries after that index. Default: <see langword="null"/>, which means that <see cref="Persist"/> has
    /// synced.
    /// </summary>
    LogIndex? DurableIndex => null;

    /// <summary>
    /// Opens the state, once, before anything else uses it. Returns the checkpoint that is durable with it;
    /// <see langword="null"/> for a new state.
    /// </summary>
    /// <param name="folder">
    /// A dedicated directory for this state machine, inside the data directory. It exists. After this call, replace only what is
    /// in it: the server stops if the directory itself is deleted or replaced.
    /// </param>
    byte[]? Open(string folder);

    /// <summary>
    /// Stores all changes since the last call and the checkpoint in one transaction. It is called between two commands, about
    /// once a second while commands arrive, and right before <see cref="Capture"/>. An exception stops the server.
    /// </summary>
    /// <param name="index">The last index that the state includes, numbered like <see cref="AppliedEntry.Index"/>.</param>
    /// <param name="checkpoint">Replaces the stored checkpoint.</param>
    void Persist(LogIndex index, byte[] checkpoint);

    /// <summary>
    /// Captures the state that was just persisted, when another server or an operator needs it. Another thread reads it while
    /// later commands are applied and persisted, and even while a restore is committed. It may include the checkpoint.
    /// </summary>
    new ISnapshotSource Capture();

    /// <inheritdoc cref="IStateMachine.BeginRestore"/>
    new IDiskSnapshotSink BeginRestore();

    ISnapshotSource? IStateMachine.Capture() => Capture();

    ISnapshotSink IStateMachine.BeginRestore() => BeginRestore();
}

/// <summary>Receives a state for an <see cref="IDiskStateMachine"/>, usually into a file next to the current one.</summary>
public interface IDiskSnapshotSink : ISnapshotSink
{
    /// <summary>
    /// Replaces the state and the checkpoint atomically, drops the changes that were not persisted, and syncs. A crash must leave
    /// both the old ones or both the new ones. The server syncs the directory, so renaming a synced file is enough.
    /// </summary>
    /// <param name="checkpoint">Replaces the stored checkpoint, and any that the received state contains.</param>
    void Commit(byte[] checkpoint);

    // Outside of a server, there is no checkpoint.
    void ISnapshotSink.Commit() => Commit([]);
}
