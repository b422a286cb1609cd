namespace RaftSim.Client;

/// <summary>One lock acquisition: waits in the client's local queue, then contends for the lock on the cluster.</summary>
internal sealed class LockAcquisition(VarClient client, LockQueues queues, string path, LockOptions options)
{
    private readonly TimeProvider _time = client.Servers.Options.Time;
    private readonly long _start = client.Servers.Options.Time.GetTimestamp();
    private Action? _taken = options.Taken;

    private TimeSpan Elapsed => _time.GetElapsedTime(_start);

    /// <summary>Acquires the lock. Returns <see langword="null"/> if it is held by someone else until the timeout.</summary>
    public async Task<VariableLock?> RunAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        (Task turn, Task contended, Action reportContended, Action leave) = queues.Join($"{options.Namespace} {path}");
        VariableLock? held = null;
        try
        {
            // A waiter ahead in the queue does not prove that the lock is held: it may be waiting for an unavailable cluster.
            TimeSpan grace = timeout > TimeSpan.Zero ? Retries.GraceAfter(timeout) : client.Servers.Usual.Deadline;
            if (!await EndsWithinAsync(turn, timeout, cancellation).ConfigureAwait(false)
                && !await EndsWithinAsync(Task.WhenAny(turn, contended), grace, cancellation).ConfigureAwait(false))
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

    private async Task<bool> EndsWithinAsync(Task task, TimeSpan limit, CancellationToken cancellation)
    {
        Task waited =
            task.WaitAsync(limit.TotalMilliseconds < uint.MaxValue - 1 ? limit : Timeout.InfiniteTimeSpan, _time, cancellation);
        await waited.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        return task.IsCompleted;
    }

    private async Task<LockClaim?> AcquireAsync(TimeSpan timeout, Action reportContended, CancellationToken cancellation)
    {
        ApiReply? seen = null;
        while (true)
        {
            // The blocking query returns when the holder releases the lock. A token without read permission can only poll.
            TimeSpan wait = Retries.Shorter(Retries.Longer(timeout - Elapsed, TimeSpan.Zero), options.Backoff);
            bool polls = seen?.Status is 403;
            await (polls ? Task.Delay(wait, _time, cancellation) : Task.CompletedTask).ConfigureAwait(false);
            Task<ApiReply?> change = seen is null || polls ? Task.FromResult<ApiReply?>(null)
                : client.BlockingQueries.WaitAsync(path, seen.Index, wait, cancellation);
            seen = await client.ReadAfterAsync(path, change, seen is not null, () => RetriesFor(timeout), cancellation)
                .ConfigureAwait(false);
            VarData? stored = seen.Status is 403 ? null : VarClient.Found(seen);

            // Only a management token sees that a variable is locked.
            LockClaim claim = new(client, path, options);
            ApiReply? reply = stored?.Lock is null
                ? await claim.AcquireAsync(stored, RetriesFor(timeout), cancellation).ConfigureAwait(false)
                : null;
            if (reply?.Status is 200 && claim.IsLive)
            {
                WarnIfUnread(seen);
                return claim;
            }

            if (reply is null || LockClaim.IsLoss(reply))
            {
                reportContended();
                Interlocked.Exchange(ref _taken, null)?.Invoke();
                if (Elapsed >= timeout)
                {
                    return null;
                }
            }
            else
            {
                seen = MayRetry(reply, timeout) ? null : throw VarClient.FailureOf(reply);
                await client.Servers.PauseAsync(cancellation).ConfigureAwait(false);
            }
        }
    }

    private Retries RetriesFor(TimeSpan timeout) => client.Servers.Usual with
    {
        Total = timeout > TimeSpan.Zero ? Retries.Longer(timeout - Elapsed, Retries.GraceMin) : client.Servers.Usual.Total,
        Count = options.RetriesMax,
    };

    // A claim is valid for one TTL. After a longer outage, or a response that came too late to use, retry with a new claim.
    private bool MayRetry(ApiReply reply, TimeSpan timeout) => reply.Status is 200
        || (reply.IsPassing && options.RetriesMax is int.MaxValue
            && Elapsed < (timeout > TimeSpan.Zero ? timeout : client.Servers.Usual.Total));

    private void WarnIfUnread(ApiReply read)
    {
        if (read.Status is 403 && options.Items is null)
        {
            client.Servers.Options.Log?.Invoke(
                $"warning: the token may not read \"{path}\"; on Nomad, and on RaftSim before 0.4.0, the lock removes its items");
        }
    }
}
