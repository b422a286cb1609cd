using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Access;

/// <summary>
/// Caches one server's tokens and policies. <see cref="AclRecordCache{T}"/> decides which requests to send; this class sends
/// them. Thread-safe.
/// </summary>
/// <param name="server">The server.</param>
/// <param name="time">The clock for timeouts and polling.</param>
/// <param name="logger">Gets the warnings about stored policies.</param>
internal sealed class AccessCache(IOperator server, TimeProvider time, ILogger? logger = null)
{
    // The polling interval for a server that has no change notifications.
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(100);

    // A server that has lost its leader sees no changes, so blocking queries periodically recheck with the leader.
    private static readonly TimeSpan _recheckInterval = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<bool, (LogIndex After, Lazy<Task<ErrorReply?>> Update)> _nextUpdates = [];
    private volatile AclRecordCache<AccessState> _latest = new(AclRecordCodec.Prefix, AccessState.None);

    /// <summary>The server.</summary>
    public IOperator Server => server;

    /// <summary>The latest cached state.</summary>
    public AclRecordCache<AccessState> Latest => _latest;

    private SharedRead<AclRecordCache<AccessState>> CatchUps =>
        field ??= new((_, cancellation) => RunCatchUpAsync(cancellation), TimeProvider.System);

    /// <summary>Refreshes the cache. Returns the error on failure.</summary>
    /// <param name="isStale">Whether the server's local ACL records suffice; otherwise reads from the leader.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public async ValueTask<ErrorReply?> UpdateAsync(bool isStale, CancellationToken cancellation)
    {
        // The server publishes this index before it replies to the client that wrote the ACL records, so most requests need no
        // round trip through the server's event loop.
        AclRecordCache<AccessState> cached = _latest;
        if (isStale && server is ServerHost { Status: { IsStarted: true, IsReplaying: false } status }
            && cached.Includes(status.AclRecordsIndex))
        {
            return null;
        }

        ServerReply reply = await server.RequestAsync(cached.Request(isStale), cancellation).ConfigureAwait(false);
        if (reply is RecordsReply records)
        {
            lock (_gate)
            {
                _latest = _latest.With(records, isStale);
            }

            StoredPolicyLog.Report(server, _latest.View, logger ?? NullLogger.Instance);
        }

        return reply as ErrorReply;
    }

    /// <summary>
    /// Fetches the ACL records that the leader has and this server does not have yet, and returns the cache with them. Concurrent
    /// callers share the requests, but never one that was sent before their call.
    /// </summary>
    public Task<AclRecordCache<AccessState>> CatchUpAsync(CancellationToken cancellation) =>
        CatchUps.ReadAsync(server, cancellation);

    /// <summary>
    /// Like <see cref="UpdateAsync"/>, but first waits until the server has ACL records newer than an index, or a recheck is due.
    /// All blocking queries at that index share the wait and the request, so other writes cost them nothing.
    /// </summary>
    public Task<ErrorReply?> NextUpdateAsync(LogIndex after, bool isStale)
    {
        (LogIndex After, Lazy<Task<ErrorReply?>> Update) next;
        lock (_gate)
        {
            if (!_nextUpdates.TryGetValue(isStale, out next) || next.After != after
                || next.Update is { IsValueCreated: true, Value.IsCompleted: true })
            {
                next = (after, new(() => WaitAndUpdateAsync(after, isStale)));
                _nextUpdates[isStale] = next;
            }
        }

        return next.Update.Value;
    }

    private async Task<AclRecordCache<AccessState>> RunCatchUpAsync(CancellationToken cancellation)
    {
        AgentReply? agent = await server.RequestAsync(new GetAgentRequest(), cancellation).ConfigureAwait(false) as AgentReply;
        foreach (CatchUpStep step in _latest.CatchUp(agent))
        {
            switch (step)
            {
                case CatchUpStep.Complete:
                    lock (_gate)
                    {
                        _latest = _latest with { IsComplete = true };
                    }

                    break;
                case CatchUpStep.ReadLeaderWithTimeout:
                    await WithTimeoutAsync(
                        _latest.LeaderTimeout.ToTimeSpan(), token => UpdateAsync(isStale: false, token).AsTask(), cancellation)
                        .ConfigureAwait(false);
                    break;
                default:
                    await UpdateAsync(isStale: step == CatchUpStep.ReadLocal, cancellation).ConfigureAwait(false);
                    break;
            }
        }

        return _latest;
    }

    private async Task<ErrorReply?> WaitAndUpdateAsync(LogIndex after, bool isStale)
    {
        await WithTimeoutAsync(_recheckInterval, WhenChangedAsync, CancellationToken.None).ConfigureAwait(false);
        return await UpdateAsync(isStale, CancellationToken.None).ConfigureAwait(false);

        Task WhenChangedAsync(CancellationToken token) =>
            server is ServerHost host ? host.WhenStatusAsync(now => now.AclRecordsIndex > after, token) : PollAsync(after, token);
    }

    private async Task PollAsync(LogIndex index, CancellationToken cancellation)
    {
        while (await UpdateAsync(isStale: true, cancellation).ConfigureAwait(false) is null && _latest.Index <= index)
        {
            await Task.Delay(_pollInterval, time, cancellation).ConfigureAwait(false);
        }
    }

    private async Task WithTimeoutAsync(TimeSpan timeout, Func<CancellationToken, Task> work, CancellationToken cancellation)
    {
        using CancellationTokenSource timer = new(timeout, time);
        using CancellationTokenSource linked = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timer.Token);
        try
        {
            await work(linked.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            // Timed out; the caller continues with the cached state.
        }
    }
}
