namespace RaftSim.Client;

/// <summary>
/// The blocking queries of one client. Watches of the same variable share one. Each occupies a connection, so callers beyond a
/// limit poll instead. Thread-safe.
/// </summary>
internal sealed class BlockingQueries(ServerPool servers)
{
    /// <summary>The maximum number of concurrent queries.</summary>
    public const int ConcurrencyMax = 48;

    private static readonly TimeSpan _pollInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Path, ulong Index), SharedQuery> _shared = [];
    private int _running;

    /// <summary>
    /// Waits until a variable has changed after an index, or the wait times out. Returns <see langword="null"/> if the caller
    /// must read the variable itself, because the query has failed or was not sent.
    /// </summary>
    public async Task<ApiResponse?> WaitAsync(string path, ulong index, TimeSpan wait, CancellationToken cancellation)
    {
        bool hasSlot = Interlocked.Increment(ref _running) <= ConcurrencyMax;
        ApiResponse? response = null;
        try
        {
            if (hasSlot && wait > TimeSpan.Zero)
            {
                RetryPolicy once =
                    new(wait + RetryPolicy.GraceAfter(wait), TimeSpan.Zero, 0) { Class = RequestClass.BlockingQuery };
                string query = $"/v1/var/{path}?index={index}&wait={TimeSpanText.Format(wait)}";
                response = await servers.SendAsync(HttpMethod.Get, query, null, once, cancellation).ConfigureAwait(false);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }

        // A server or a proxy that ignores the wait parameter must not cause a busy loop.
        bool hasFailed = response is null or { IsTransient: true };
        if (response is null)
        {
            await Task.Delay(RetryPolicy.Min(wait, _pollInterval), servers.Options.Time, cancellation).ConfigureAwait(false);
        }
        else if ((hasFailed || response.Index <= index) && servers.Options.Time.GetElapsedTime(response.SentAt) < wait)
        {
            await servers.BackoffAsync(cancellation).ConfigureAwait(false);
        }

        return hasFailed ? null : response;
    }

    /// <summary>
    /// Like <see cref="WaitAsync"/> with a wait of <see cref="VarClient.WaitTime"/>, but concurrent callers share one query.
    /// </summary>
    public async Task<ApiResponse?> WaitSharedAsync(string path, ulong index, CancellationToken cancellation)
    {
        SharedQuery? query;
        lock (_gate)
        {
            if (!_shared.TryGetValue((path, index), out query) || query.Response.IsCompleted)
            {
                CancellationTokenSource abandoned = new();
                query = new(WaitAsync(path, index, VarClient.WaitTime, abandoned.Token), abandoned);
                _shared[(path, index)] = query;
            }

            query.Waiters++;
        }

        try
        {
            return await query.Response.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                if (--query.Waiters == 0)
                {
                    if (_shared.GetValueOrDefault((path, index)) == query)
                    {
                        _shared.Remove((path, index));
                    }

                    _ = query.Abandoned.CancelAsync();
                }
            }
        }
    }

    private sealed class SharedQuery(Task<ApiResponse?> response, CancellationTokenSource abandoned)
    {
        public Task<ApiResponse?> Response => response;

        public CancellationTokenSource Abandoned => abandoned;

        public int Waiters { get; set; }
    }
}
