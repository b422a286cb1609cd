using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Access;

/// <summary>Keeps a copy of one server's tokens and policies, and asks only for what has changed. Thread-safe.</summary>
/// <param name="server">The server.</param>
/// <param name="time">The clock for waiting.</param>
internal sealed class AccessCopy(IOperator server, TimeProvider time)
{
    // A follower that is cut off names its leader for a while, and must answer nevertheless.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(2);

    // How often a server that reports no changes is asked for them.
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private volatile KnownAccess _known = KnownAccess.None;
    private volatile bool _isComplete;

    /// <summary>The server.</summary>
    public IOperator Server => server;

    /// <summary>The latest copy.</summary>
    public KnownAccess Known => _known;

    /// <summary>
    /// Whether the server has had a leader since its start, and has applied the log that it started with. Until then it may have
    /// only the records of its last snapshot, including a token that was deleted since.
    /// </summary>
    public bool IsComplete => _isComplete;

    /// <summary>Brings the copy up to date. Returns the reason if that fails.</summary>
    /// <param name="isStale">Whether the server's own records are enough; otherwise the leader is asked.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public async ValueTask<ErrorReply?> UpdateAsync(bool isStale, CancellationToken cancellation)
    {
        // The server publishes this index before it answers the caller that wrote the records. So most requests need no answer
        // of the server's loop.
        LogIndex index = _known.Index;
        if (isStale && server is ServerHost { Status: { IsStarted: true } status } && status.RecordsIndex <= index)
        {
            return null;
        }

        GetRecordsRequest request = new(AccessRecords.Prefix, isStale) { Known = index, OnlyChanges = true };
        ServerReply reply = await server.RequestAsync(request, cancellation).ConfigureAwait(false);
        if (reply is RecordsReply records)
        {
            lock (_gate)
            {
                _known = _known.With(records);
                _isComplete |= !isStale;
            }
        }

        return reply as ErrorReply;
    }

    /// <summary>
    /// Adds what the leader has and the server lacks so far. Waits for an election only if the copy cannot be complete without.
    /// </summary>
    public async Task CatchUpAsync(CancellationToken cancellation)
    {
        AgentReply? agent = await server.RequestAsync(new GetAgentRequest(), cancellation).ConfigureAwait(false) as AgentReply;
        if (!_isComplete && !HasAppliedOwnLog(agent))
        {
            await UpdateAsync(isStale: false, cancellation).ConfigureAwait(false);
            return;
        }

        if (!_isComplete)
        {
            // The server may have applied the rest of its log since the copy was made.
            await UpdateAsync(isStale: true, cancellation).ConfigureAwait(false);
        }

        if (agent is { Status: { Leader.IsNone: false } status } && !(_isComplete && status.Leader == status.Self))
        {
            await WithinAsync(_patience, end => UpdateAsync(isStale: false, end).AsTask(), cancellation).ConfigureAwait(false);
        }

        _isComplete = true;
    }

    /// <summary>Waits until the server has records from after an index, or until the time is over.</summary>
    public Task WhenChangedAsync(LogIndex index, TimeSpan wait, CancellationToken cancellation) => WithinAsync(
        wait,
        end => server is ServerHost host ? host.WhenStatusAsync(now => now.RecordsIndex > index, end) : AskUntilAsync(index, end),
        cancellation);

    // A leader may have replaced the end of that log by fewer entries.
    private static bool HasAppliedOwnLog(AgentReply? agent) => agent is { LeaderContact: not null, Status: { } status }
        && (status.Applied >= agent.RecoveredThrough || status.Applied >= status.LastIndex);

    private async Task AskUntilAsync(LogIndex index, CancellationToken cancellation)
    {
        while (await UpdateAsync(isStale: true, cancellation).ConfigureAwait(false) is null && _known.Index <= index)
        {
            await Task.Delay(_pause, time, cancellation).ConfigureAwait(false);
        }
    }

    private async Task WithinAsync(TimeSpan limit, Func<CancellationToken, Task> work, CancellationToken cancellation)
    {
        using CancellationTokenSource over = new(limit, time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, over.Token);
        try
        {
            await work(either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            // The caller continues with what is known.
        }
    }
}
