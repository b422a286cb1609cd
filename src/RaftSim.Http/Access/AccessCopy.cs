using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Access;

/// <summary>
/// Keeps a copy of one server's tokens and policies, and sends the requests that <see cref="RecordCopy{T}"/> decides on.
/// Thread-safe.
/// </summary>
/// <param name="server">The server.</param>
/// <param name="time">The clock for waiting.</param>
internal sealed class AccessCopy(IOperator server, TimeProvider time)
{
    // How often a server that reports no changes is asked for them.
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private volatile RecordCopy<KnownAccess> _latest = new(AccessRecords.Prefix, KnownAccess.None);

    /// <summary>The server.</summary>
    public IOperator Server => server;

    /// <summary>The latest copy.</summary>
    public RecordCopy<KnownAccess> Latest => _latest;

    /// <summary>Brings the copy up to date. Returns the reason if that fails.</summary>
    /// <param name="isStale">Whether the server's own records are enough; otherwise the leader is asked.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public async ValueTask<ErrorReply?> UpdateAsync(bool isStale, CancellationToken cancellation)
    {
        // The server publishes this index before it answers the caller that wrote the records. So most requests need no answer
        // of the server's loop.
        RecordCopy<KnownAccess> copy = _latest;
        if (isStale && server is ServerHost { Status: { IsStarted: true } status } && copy.Includes(status.RecordsIndex))
        {
            return null;
        }

        ServerReply reply = await server.RequestAsync(copy.Request(isStale), cancellation).ConfigureAwait(false);
        if (reply is RecordsReply records)
        {
            lock (_gate)
            {
                _latest = _latest.With(records, isStale);
            }
        }

        return reply as ErrorReply;
    }

    /// <summary>Adds what the leader has and the server lacks so far.</summary>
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
                case CatchUpStep.AskLeaderBriefly:
                    await WithinAsync(
                        _latest.Patience.ToTimeSpan(), end => UpdateAsync(isStale: false, end).AsTask(), cancellation)
                        .ConfigureAwait(false);
                    break;
                default:
                    await UpdateAsync(isStale: step == CatchUpStep.ReadOwn, cancellation).ConfigureAwait(false);
                    break;
            }
        }
    }

    /// <summary>Waits until the server has records from after an index, or until the time is over.</summary>
    public Task WhenChangedAsync(LogIndex index, TimeSpan wait, CancellationToken cancellation) => WithinAsync(
        wait,
        end => server is ServerHost host ? host.WhenStatusAsync(now => now.RecordsIndex > index, end) : AskUntilAsync(index, end),
        cancellation);

    private async Task AskUntilAsync(LogIndex index, CancellationToken cancellation)
    {
        while (await UpdateAsync(isStale: true, cancellation).ConfigureAwait(false) is null && _latest.Index <= index)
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
