using System.Buffers;

namespace RaftSim.Server;

/// <summary>
/// The user's own replicated state machine. One thread at a time calls it, in log order and once for each command.
/// After a restart, a new instance is restored from the latest snapshot, and the log after that snapshot is applied
/// again; an <see cref="IDiskStateMachine"/> avoids that. The state machine must be deterministic: what it does may depend only
/// on its state and the entry.
/// </summary>
public interface IStateMachine
{
    /// <summary>Applies one committed command and writes the result for the client into <paramref name="result"/>.</summary>
    /// <remarks>
    /// A state machine must not call its own server, from here or from any other method, because the server would wait for the
    /// state machine. Such a request is rejected immediately with <see cref="ReasonCode.CalledFromStateMachine"/>.
    /// If it throws on every server, the command fails, and the state is rebuilt from the latest snapshot and the log. That needs
    /// snapshots and a state in memory; otherwise the server stops.
    /// </remarks>
    void Apply(in AppliedEntry entry, IBufferWriter<byte> result);

    /// <summary>
    /// Checks a command before it enters the log, and throws if it is malformed. The client then receives the exception message,
    /// and nothing else happens. It must be quick and must not use the state, because it is called on any thread, while other
    /// commands are applied. Default: accepts every command.
    /// </summary>
    void ValidateCommand(ReadOnlyMemory<byte> command) { }

    /// <summary>
    /// The version of this code, a constant that is raised with each new kind of command. A server is not admitted, and stops, if
    /// its version is lower than one that a command of the cluster has required. Default: 0.
    /// </summary>
    int CodeVersion => 0;

    /// <summary>
    /// Returns the lowest <see cref="CodeVersion"/> that can apply a valid command. The command is rejected until every server
    /// has that version. The rules of <see cref="ValidateCommand"/> apply. Default: 0, for any version.
    /// </summary>
    int RequiredVersion(ReadOnlyMemory<byte> command) => 0;

    /// <summary>
    /// Whether earlier versions of the program had no state machine; a constant. Their data directories and snapshot archives
    /// then open with the state of a new instance, and every command requires at least <see cref="CodeVersion"/> 1. Until the
    /// first command, the cluster behaves as if it had no state machine, so old and new servers can run side by side. Never
    /// enable it for a state machine that is in use: its commands in the log would be ignored. Default: false.
    /// </summary>
    /// <remarks>
    /// Return <see langword="true"/> in all later versions, too, and return at least 1 from <see cref="CodeVersion"/>. No command
    /// then enters the log until every server has the state machine. The state machine must keep its state in memory, and must
    /// support snapshots.
    /// </remarks>
    bool IsAddedLater => false;

    /// <summary>
    /// Whether the program's endpoints enforce their own access control; a constant. Commands, queries and watches over gRPC
    /// bypass those rules, so they then need a management token. So they do in any program that calls <c>MapApiPaths</c>.
    /// Default: false.
    /// </summary>
    bool HasOwnAccessRules => false;

    /// <summary>
    /// Whether the actions that <see cref="BeginQuery"/> returns have nothing to release; a constant. The server then skips those
    /// whose clients are no longer waiting. If a client leaves while its action runs, <c>GetSpan</c> and <c>GetMemory</c> of the
    /// result throw <see cref="OperationCanceledException"/>, so a long search can call one of them to stop early.
    /// Default: false.
    /// </summary>
    bool CanAbandonQueries => false;

    /// <summary>
    /// Whether <see cref="Query"/> and <see cref="BeginQuery"/> usually take microseconds, and never more than a few
    /// milliseconds; a constant. While no command is being applied, the server then calls them on a thread that is already
    /// running, which saves waking another one. A slow query there would delay heartbeats. Default: false.
    /// </summary>
    bool HasQuickQueries => false;

    /// <summary>
    /// The <see cref="AppliedEntry.ClusterTime"/> at which the state machine wants <see cref="Wake"/> to be called, such as
    /// the end of its earliest lease. It must follow from the state alone, and is read after every change. Default: never.
    /// </summary>
    TimeSpan? WakeAt => null;

    /// <summary>
    /// Called when the cluster's time has reached <see cref="WakeAt"/>: on every server at the same index, and before any command
    /// of that time or later. It may change the state as <see cref="Apply"/> does, and must advance <see cref="WakeAt"/>.
    /// </summary>
    /// <param name="entry">The index and the time, without a payload. The next command may have the same index.</param>
    void Wake(in AppliedEntry entry) { }

    /// <summary>
    /// Returns a checksum of the state, which servers compare to detect divergence. Equal states must have equal checksums on all
    /// servers of the same <see cref="CodeVersion"/>. It is called between two commands, about every 10 seconds, and must be
    /// quick and change nothing. Default: <see langword="null"/>, which means that results and events are compared instead.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Servers do not compare their snapshots, because equal states may be saved differently. If the <c>Save</c> of a
    /// <see cref="SimpleStateMachine"/> writes equal bytes or equal JSON for equal states, return its <c>GetSavedChecksum()</c>.
    /// Commands wait while this method runs, so for a large state, keep a sum of the hashes of its items, and update that sum in
    /// <see cref="Apply"/>. If the method throws, results and events are compared instead.
    /// </para>
    /// <para>
    /// Comparing results and events gives a false report in two cases, which therefore need this method. In the first, results
    /// differ between servers on purpose, for example because they include the server's name. In the second, <see cref="Apply"/>
    /// writes to a database without <see cref="IDiskStateMachine"/>. A restarted server then applies the log again, and gets
    /// other results for the commands that its database already has.
    /// </para>
    /// <para>
    /// To turn the comparison off, return a constant. Servers of different versions still compare results and events.
    /// </para>
    /// </remarks>
    ulong? GetStateChecksum() => null;

    /// <summary>
    /// Executes a query without changing anything, on the thread that applies commands unless <see cref="HasQuickQueries"/>. If
    /// it throws, the client receives the exception message, and nothing else happens. Default: queries are not supported.
    /// </summary>
    void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) =>
        throw new NotSupportedException($"{GetType().Name} does not support queries");

    /// <summary>
    /// Lets a query run concurrently with commands. It is called between two commands, keeps a reference to the current state,
    /// and returns a function that writes the result from that state. The function is called once, on another thread, and must
    /// not see later commands or restores. If either throws, the client receives the exception message. Default:
    /// <see langword="null"/>, which leaves the query to <see cref="Query"/>. See also <see cref="CanAbandonQueries"/>.
    /// </summary>
    /// <param name="query">The query. It does not change, so the function may keep it.</param>
    Action<IBufferWriter<byte>>? BeginQuery(ReadOnlyMemory<byte> query) => null;

    /// <summary>
    /// Captures the current state between two commands, without copying much, because the state is read while later
    /// commands are applied. Default: <see langword="null"/>, which means no snapshots, so the log grows forever.
    /// </summary>
    ISnapshotSource? Capture() => null;

    /// <summary>
    /// Names the content of the snapshots. An operator's archive is restored only into a state machine with the same
    /// name. Default: the name of the type; a renamed type can return its former name.
    /// </summary>
    string SnapshotName => GetType().Name;

    /// <summary>
    /// Begins to receive a state that replaces the current one when it is committed. It is called only if a state
    /// machine of this kind has been captured. Two restores may be open at a time, and at most one of them is
    /// committed. Default: throws <see cref="NotSupportedException"/>.
    /// </summary>
    ISnapshotSink BeginRestore() => throw new NotSupportedException($"{GetType().Name} cannot restore snapshots");

    /// <summary>
    /// Called right after a restore has replaced the state, for example to rebuild a cache. It must not change the replicated
    /// state, because servers restore at different times. An exception stops the server.
    /// </summary>
    /// <param name="index">The last index that the new state includes, numbered like <see cref="AppliedEntry.Index"/>.</param>
    /// <param name="reason">Why the state was replaced.</param>
    void Restored(LogIndex index, RestoreReason reason) { }
}

/// <summary>
/// The state of a state machine at one moment. Another thread reads it while further commands are applied. Dissertation
/// §5.1: copy-on-write, with immutable structures or the like.
/// </summary>
public interface ISnapshotSource : IDisposable
{
    /// <summary>
    /// Copies the next bytes into <paramref name="buffer"/>. Returns their number; 0 at the end, or if the next item is larger
    /// than a buffer of less than 4 KiB.
    /// </summary>
    int Read(Span<byte> buffer);
}

/// <summary>
/// Receives a state as a stream, on the thread that applies commands. Without a commit, disposing it changes nothing.
/// </summary>
public interface ISnapshotSink : IDisposable
{
    /// <summary>Receives the next bytes.</summary>
    void Write(ReadOnlySpan<byte> bytes);

    /// <summary>
    /// Checks the state after everything was written, and throws if it cannot be used. It changes nothing and may be
    /// called more than once, and must then give the same verdict. An exception here or in <see cref="Write"/> rejects an
    /// operator's archive; an exception that occurs only in <see cref="Commit"/> stops every server. Default: does nothing.
    /// </summary>
    void Verify() { }

    /// <summary>Replaces the current state after everything was written.</summary>
    void Commit();
}
