using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Access;

/// <summary>
/// Caches one server's tokens and policies. <see cref="AclRecordCache{T}"/> decides which requests to send; this class sends
/// them. Thread-safe.
/// </summary>
/// <param name="server">The server.</param>
/// <param name="time">The clock for timeouts and polling.</param>
internal sealed class AccessCache(IOperator server, TimeProvider time)
{
    // The polling interval for a server that has no change notifications.
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private volatile AclRecordCache<AccessState> _latest = new(AclRecordCodec.Prefix, AccessState.None);

    /// <summary>The server.</summary>
    public IOperator Server => server;

    /// <summary>The latest cached state.</summary>
    public AclRecordCache<AccessState> Latest => _latest;

    /// <summary>Refreshes the cache. Returns the error on failure.</summary>
    /// <param name="isStale">Whether the server's local ACL records suffice; otherwise reads from the leader.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public async ValueTask<ErrorReply?> UpdateAsync(bool isStale, CancellationToken cancellation)
    {
        // The server publishes this index before it replies to the client that wrote the ACL records, so most requests need no
        // round trip through the server's event loop.
        AclRecordCache<AccessState> cached = _latest;
        if (isStale && server is ServerHost { Status: { IsStarted: true } status } && cached.Includes(status.AclRecordsIndex))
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
        }

        return reply as ErrorReply;
    }

    /// <summary>Fetches the ACL records that the leader has and this server does not have yet.</summary>
    public async Task CatchUpAsync(CancellationToken cancellation)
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
    }

    /// <summary>Waits until the server has ACL records newer than the index, or until the timeout.</summary>
    public Task WhenChangedAsync(LogIndex index, TimeSpan wait, CancellationToken cancellation) => WithTimeoutAsync(
        wait,
        token =>
            server is ServerHost host ? host.WhenStatusAsync(now => now.AclRecordsIndex > index, token) : PollAsync(index, token),
        cancellation);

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
