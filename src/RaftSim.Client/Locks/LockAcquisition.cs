namespace RaftSim.Client;

/// <summary>One lock acquisition: waits in the client's local queue, then contends for the lock on the cluster.</summary>
internal sealed class LockAcquisition(VarClient client, LockQueues queues, string path, LockOptions options)
{
    // A restore can end a lock that was just granted. If that keeps happening, requests reach different clusters or variables.
    private const int VanishedLocksMax = 3;

    private readonly TimeProvider _time = client.Servers.Options.Time;
    private readonly long _start = client.Servers.Options.Time.GetTimestamp();
    private Action? _onContended = options.OnContended;
    private bool _hasReportedOutage;

    private TimeSpan Elapsed => _time.GetElapsedTime(_start);

    /// <summary>Acquires the lock. Returns <see langword="null"/> if it is held by someone else until the timeout.</summary>
    public async Task<VariableLock?> RunAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        (Task turn, Task contended, Action reportContended, Action leave) = queues.Join(path);
        VariableLock? held = null;
        try
        {
            // A waiter ahead in the queue does not prove that the lock is held: it may be waiting for an unavailable cluster.
            TimeSpan grace = timeout > TimeSpan.Zero ? RetryPolicy.GraceAfter(timeout) : client.Servers.DefaultPolicy.Deadline;
            if (!await CompletesWithinAsync(turn, timeout, cancellation).ConfigureAwait(false)
                && !await CompletesWithinAsync(Task.WhenAny(turn, contended), grace, cancellation).ConfigureAwait(false))
            {
                throw new ClusterException(ClusterErrorKind.Unavailable, $"no server has reported whether \"{path}\" is locked");
            }

            if (turn.IsCompleted && await AcquireAsync(timeout, reportContended, cancellation).ConfigureAwait(false) is { } claim)
            {
                reportContended();
                held = new(claim, leave, options.IsLossLogged ? client.Servers.Options.Log : null);
            }

            return held;
        }
        finally
        {
            if (held is null)
            {
                leave();
            }
        }
    }

    private async Task<bool> CompletesWithinAsync(Task task, TimeSpan timeout, CancellationToken cancellation)
    {
        TimeSpan limit = timeout.TotalMilliseconds < uint.MaxValue - 1 ? timeout : Timeout.InfiniteTimeSpan;
        await task.WaitAsync(limit, _time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        return task.IsCompleted;
    }

    private async Task<LockClaim?> AcquireAsync(TimeSpan timeout, Action reportContended, CancellationToken cancellation)
    {
        ApiResponse? lastRead = null;
        int vanishedLocks = 0;
        while (true)
        {
            // The blocking query returns when the holder releases the lock. A token without read permission can only poll.
            TimeSpan wait = RetryPolicy.Min(RetryPolicy.Max(timeout - Elapsed, TimeSpan.Zero), options.Backoff);
            Task<ApiResponse?> change = Task.FromResult<ApiResponse?>(null);
            if (lastRead is { IsDenied: true })
            {
                await Task.Delay(wait, _time, cancellation).ConfigureAwait(false);
            }
            else if (lastRead is not null)
            {
                change = client.BlockingQueries.WaitAsync(path, lastRead.Index, wait, cancellation);
            }

            lastRead = await client.ReadAfterAsync(path, change, () => RetriesFor(timeout), cancellation).ConfigureAwait(false);
            VarData? stored = lastRead.IsDenied ? null : VarClient.ParseVariable(lastRead);

            // Only a management token sees that a variable is locked.
            LockClaim claim = new(client, path, options);
            ApiResponse? response = stored?.Lock is null
                ? await claim.AcquireAsync(stored, RetriesFor(timeout), cancellation).ConfigureAwait(false)
                : null;
            if (response?.Status is 200 && claim.IsValid)
            {
                WarnIfUnreadable(lastRead);
                return claim;
            }

            if (claim.HasVanished && ++vanishedLocks == VanishedLocksMax)
            {
                throw new ClusterException(
                    ClusterErrorKind.Refused,
                    $"the lock of \"{path}\" was granted {vanishedLocks} times, but never renewed: "
                        + $"check that all addresses lead to one cluster ({response!.ErrorMessage})");
            }

            if (response is null || LockClaim.IsLockLost(response))
            {
                reportContended();
                Interlocked.Exchange(ref _onContended, null)?.Invoke();
                if (Elapsed >= timeout)
                {
                    return null;
                }
            }
            else if (MayRetry(response, timeout))
            {
                ReportOutage(response);
                lastRead = null;
                await client.Servers.BackoffAsync(cancellation).ConfigureAwait(false);
            }
            else
            {
                throw VarClient.FailureOf(response);
            }
        }
    }

    private RetryPolicy RetriesFor(TimeSpan timeout) => client.Servers.DefaultPolicy with
    {
        TotalTimeout = timeout > TimeSpan.Zero
            ? RetryPolicy.Max(timeout - Elapsed, RetryPolicy.GraceMin)
            : client.Servers.DefaultPolicy.TotalTimeout,
        RetriesMax = options.RetriesMax,
    };

    // A claim is valid for one TTL. After a longer outage, or a response that came too late to use, retry with a new claim.
    private bool MayRetry(ApiResponse response, TimeSpan timeout)
    {
        TimeSpan retryTime = timeout > TimeSpan.Zero ? timeout : client.Servers.DefaultPolicy.TotalTimeout;
        bool isRetryable = response.IsTransient && options.RetriesMax is int.MaxValue;
        return response.Status is 200 || (isRetryable && Elapsed < retryTime);
    }

    // A proxy may pass the reads, which then log nothing, and fail every write.
    private void ReportOutage(ApiResponse response)
    {
        if (response.IsOutage && !_hasReportedOutage)
        {
            _hasReportedOutage = true;
            client.Servers.Options.Log?.Invoke($"Waiting for the cluster: {response.ErrorMessage}");
        }
    }

    private void WarnIfUnreadable(ApiResponse read)
    {
        if (read.IsDenied && options.Items is null)
        {
            client.Servers.Options.Log?.Invoke(
                $"warning: the token may not read \"{path}\"; on Nomad, the lock removes its items");
        }
    }
}
