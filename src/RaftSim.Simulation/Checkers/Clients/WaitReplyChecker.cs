using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks when a blocking query (a watch, or a wait for an index) returns: as soon as the server has what the client waits
/// for, and otherwise only on timeout. <see cref="Watches"/> checks the content.
/// </summary>
internal sealed class WaitReplyChecker(CommitHistory history) : IReplyChecker
{
    // What each state machine has applied, when it reported that, and what it had applied before that moment.
    private readonly PerServer<(LogIndex Through, MonoTime At, LogIndex Earlier)> _applied = new(_ => default);

    /// <inheritdoc/>
    public string Name => "wait-answers";

    /// <inheritdoc/>
    /// <remarks>A state machine that publishes nothing has no watchers.</remarks>
    public bool? HasJudged { get; private set; }

    /// <summary>Records that a server learns its state machine's applied index.</summary>
    public void RecordApplied(int server, LogIndex through, MonoTime now) =>
        _applied[server] = (through, now, AppliedBefore(server, now));

    /// <inheritdoc/>
    public void Stopped(int server) => _applied[server] = default;

    /// <inheritdoc/>
    public string? CheckProduced(TrackedCall call, ServerReply reply)
    {
        HasJudged = true;
        WatchReply watched = (WatchReply)reply;
        LogIndex? awaited = call.Request switch
        {
            WaitForIndexRequest wait when wait.Index <= watched.Through => wait.Index,
            _ => watched.Batches is [var first, ..] ? first.Index : null,
        };
        if (awaited is null && !watched.IsLost && call.Elapsed < call.Server.Options.RequestTimeout)
        {
            return "the client's wait condition is not met";
        }

        // After a restore, client-visible indexes differ from log indexes by the restore index offset.
        bool isOverdue = call.Elapsed > Duration.Zero && history.Restores.Committed.Count == 0
            && awaited is { } index && index <= AppliedBefore(call.Server.Number, call.Now);
        return isOverdue ? $"it had applied index {awaited} earlier" : null;
    }

    private LogIndex AppliedBefore(int server, MonoTime now) =>
        _applied[server].At < now ? _applied[server].Through : _applied[server].Earlier;
}
