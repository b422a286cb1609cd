namespace RaftSim.Client;

// Safety: at most one caller holds a lock, provided that clocks run at about the same rate and that a request is applied within
// one TTL of being sent, or never. Beyond that, only the fencing token protects.
//
// A server starts a timer when it applies lock-acquire, and restarts it with each lock-renew. The timer expires after 2 TTL.
// After the lock delay, Nomad then frees the variable without checking whose lock it has, and nothing cancels that.
//
// 1. The holder acts only for 0.8 TTL after it has sent a renewal that succeeded. The timer started later, and runs longer.
// 2. The variable stays locked during the delay, so that the server frees no later holder's lock. For that, lock-acquire and
//    lock-release are sent only within one TTL of the last renewal, or of the first lock-acquire: they arrive before the timer
//    expires. An id is never used after that; the next attempt is a new claim.
// 3. Every lock expires, because only lock-acquire carries the id. On Nomad, a plain write with an id locks without a timer, and
//    resets the TTL of a lock that is held.

/// <summary>The lifecycle of one lock ID: acquires the lock once, renews it, and releases it.</summary>
internal sealed class LockClaim(VarClient client, string path, LockOptions options)
{
    /// <summary>The fraction of the TTL after which the holder must stop.</summary>
    public const double StopFraction = 0.8;

    private const double RenewFraction = 0.2;

    // A client-generated lock ID makes lock-acquire idempotent.
    private readonly VarData _idBody = new() { Namespace = options.Namespace, Lock = new(Guid.NewGuid().ToString()) };
    private readonly TimeProvider _time = client.Servers.Options.Time;
    private readonly RetryPolicy _retries = client.Servers.DefaultPolicy with { RetriesMax = options.RetriesMax };
    private volatile bool _mayHold;

    // A lower bound for the time at which the server last started its TTL timer.
    private long _renewedAt = client.Servers.Options.Time.GetTimestamp();

    public string Path => path;

    /// <summary>The index at which the lock was acquired.</summary>
    public ulong Index { get; private set; }

    /// <summary>Whether the lease is still valid, so that the holder may act.</summary>
    public bool IsValid => Remaining(StopFraction) > TimeSpan.Zero;

    // Short enough to reach a working server in time, even if a minority of the servers hangs.
    private TimeSpan RenewalTimeout =>
        RetryPolicy.Min(options.Ttl / Math.Max(4, client.Servers.Count + 1), _retries.AttemptTimeout);

    /// <summary>Whether a response indicates that this ID does not hold the lock.</summary>
    public static bool IsLockLost(ApiResponse response) =>
        response.Status is not 200
        && (response.Status is VarClient.Conflict || response.BodyContains(ServerErrorText.LockNotFound));

    /// <summary>Returns the time until the given fraction of the TTL has elapsed.</summary>
    public TimeSpan Remaining(double fraction) =>
        RetryPolicy.Max(TimeSpan.Zero, (options.Ttl * fraction) - _time.GetElapsedTime(Volatile.Read(ref _renewedAt)));

    /// <summary>
    /// Tries to acquire the lock. The caller holds the lock if the status is 200 and the claim <see cref="IsValid"/>. Otherwise,
    /// whatever may have been acquired is released.
    /// </summary>
    /// <param name="stored">The variable as it was just read.</param>
    /// <param name="retries">The retry policy of each request.</param>
    /// <param name="cancellation">Cancels the attempt.</param>
    public async Task<ApiResponse> AcquireAsync(VarData? stored, RetryPolicy retries, CancellationToken cancellation)
    {
        bool isHeld = false;
        try
        {
            ApiResponse response = options.Items is { } items
                ? await PutLockAsync(items, keepsItems: false, retries, cancellation).ConfigureAwait(false)
                : await AcquireKeepingItemsAsync(stored, retries, cancellation).ConfigureAwait(false);

            // The timer may have started with an earlier attempt, so only a renewal shows how long the lock lasts.
            if (response.Status is 200)
            {
                response = await RenewAsync(retries, cancellation).ConfigureAwait(false);
            }

            Index = response.Status is 200 ? response.Read(VarData.Read).ModifyIndex : 0;
            isHeld = response.Status is 200 && IsValid;
            return response;
        }
        finally
        {
            if (!isHeld)
            {
                await ReleaseAsync(RetryPolicy.GraceMin).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Replaces the items of the variable, whose lock the caller holds.</summary>
    public async Task<VarData> WriteAsync(IReadOnlyDictionary<string, string> items, CancellationToken cancellation)
    {
        // lock-acquire would also acquire a lock that was lost and is free again.
        ApiResponse response = await RenewAsync(_retries, cancellation).ConfigureAwait(false) with { IsOutcomeUnknown = false };
        if (response.Status is 200)
        {
            response = await PutLockAsync(items, keepsItems: false, _retries, cancellation).ConfigureAwait(false);
        }

        return IsLockLost(response) && !response.IsOutcomeUnknown
            ? throw new ClusterException(ClusterErrorKind.Conflict, $"the lock of \"{path}\" is lost: {response.ErrorMessage}")
            : response.Read(VarData.Read);
    }

    /// <summary>Renews the lock periodically until renewal fails, and returns the reason.</summary>
    public async Task<string> RenewLoopAsync(CancellationToken released)
    {
        // Only a rejection by a server ends the lock early. Any other error may come from a proxy, and be transient.
        string cause = "";
        RetryPolicy retries = _retries with
        {
            TotalTimeout = TimeSpan.MaxValue,
            ShouldRetry = static response => response.Status is not 200 && !IsLockLost(response),
            OnBackoff = response => cause = ": " + response.ErrorMessage,
        };
        while (true)
        {
            await Task.Delay(Remaining(RenewFraction), _time, released).ConfigureAwait(false);
            using CancellationTokenSource timeout = new(Remaining(StopFraction), _time);
            using CancellationTokenSource linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, released);
            cause = "";
            try
            {
                if (await RenewAsync(retries, linked.Token).ConfigureAwait(false) is { Status: not 200 } rejection)
                {
                    _mayHold = !IsLockLost(rejection);
                    return $"the lock of \"{path}\" {(_mayHold ? "cannot be renewed" : "is lost")}: {rejection.ErrorMessage}";
                }
            }
            catch (OperationCanceledException) when (!released.IsCancellationRequested)
            {
                return $"the cluster has not renewed the lock of \"{path}\" in time{cause}";
            }
        }
    }

    /// <summary>Releases the lock if this claim may hold it. A failure is only logged, because the lock then expires.</summary>
    public Task ReleaseAsync() => ReleaseAsync(IsValid ? _retries.TotalTimeout : RetryPolicy.GraceMin);

    private async Task ReleaseAsync(TimeSpan retryTime)
    {
        bool isValid = IsValid;
        RetryPolicy retries =
            _retries with { AttemptTimeout = RenewalTimeout, TotalTimeout = retryTime, Class = RequestClass.Renewal };
        ApiResponse? response;
        try
        {
            response = _mayHold
                ? await PutWithinTtlAsync("?lock-release", _idBody, retries, CancellationToken.None).ConfigureAwait(false)
                : null;
        }
        catch (ObjectDisposedException)
        {
            response = new(ApiResponse.NotSent, "its client was disposed");
        }

        // A retried release is refused if its first attempt was applied.
        bool isRefusedRetry = response is { IsTransient: false, IsOutcomeUnknown: true };
        if (isValid && response is { Status: not 200 } && !isRefusedRetry && !IsLockLost(response))
        {
            client.Servers.Options.Log?.Invoke($"The lock was not released, and will expire: {response.ErrorMessage}");
        }
    }

    // lock-acquire replaces the items. RaftSim honours keep-items; for Nomad, the items just read are sent back. They are re-read
    // before each retry, which would otherwise overwrite all writes made during an outage.
    private async Task<ApiResponse> AcquireKeepingItemsAsync(VarData? stored, RetryPolicy retries, CancellationToken cancellation)
    {
        long start = _time.GetTimestamp();
        for (long attempts = 1; ; attempts++)
        {
            ApiResponse response =
                await PutLockAsync(stored?.Items, keepsItems: true, retries with { RetriesMax = 0 }, cancellation)
                    .ConfigureAwait(false);
            TimeSpan left = retries.TotalTimeout - _time.GetElapsedTime(start);
            if (!response.IsTransient || attempts > retries.RetriesMax || RetryPolicy.Min(left, Remaining(1)) <= TimeSpan.Zero)
            {
                return response;
            }

            await client.Servers.BackoffAsync(cancellation).ConfigureAwait(false);
            ApiResponse read = await client
                .SendAsync(
                    HttpMethod.Get, path, "", null, retries with { TotalTimeout = left, HardLimit = Remaining(1) }, cancellation)
                .ConfigureAwait(false);
            if (read.Status is not (200 or 403 or 404))
            {
                return response;
            }

            stored = read.Status is 403 ? null : VarClient.ParseVariable(read);
        }
    }

    private async Task<ApiResponse> PutLockAsync(
        IReadOnlyDictionary<string, string>? items, bool keepsItems, RetryPolicy retries, CancellationToken cancellation)
    {
        bool mayHaveHeld = _mayHold;
        _mayHold = true;
        VarLockData lockData = new(_idBody.Lock!.ID, GoDuration.Format(options.Ttl), GoDuration.Format(options.Delay));
        VarData body = _idBody with { Path = path, Items = items, Lock = lockData };

        // After cancellation, an in-flight request gets a grace period. Otherwise the release could overtake it and leave the
        // lock held.
        using CancellationTokenSource timeout = new(Timeout.InfiniteTimeSpan, _time);
        await using var grace = cancellation.Register(() => timeout.CancelAfter(RetryPolicy.GraceMin)).ConfigureAwait(false);
        string query = keepsItems ? "?lock-acquire&keep-items" : "?lock-acquire";
        ApiResponse response = await PutWithinTtlAsync(query, body, retries, timeout.Token).ConfigureAwait(false);
        _mayHold = mayHaveHeld || response.Status is 200 || response.IsOutcomeUnknown;
        return response;
    }

    private async Task<ApiResponse> RenewAsync(RetryPolicy retries, CancellationToken cancellation)
    {
        retries = retries with { AttemptTimeout = RenewalTimeout, Class = RequestClass.Renewal };
        ApiResponse response = await client.SendAsync(HttpMethod.Put, path, "?lock-renew", _idBody, retries, cancellation)
            .ConfigureAwait(false);
        if (response.Status is 200 && response.SentAt > Volatile.Read(ref _renewedAt))
        {
            Volatile.Write(ref _renewedAt, response.SentAt);
        }

        return response;
    }

    private Task<ApiResponse> PutWithinTtlAsync(
        string query, VarData body, RetryPolicy retries, CancellationToken cancellation) =>
        Remaining(1) is { Ticks: > 0 } left
            ? client.SendAsync(HttpMethod.Put, path, query, body, retries with { HardLimit = left }, cancellation)
            : Task.FromResult(new ApiResponse(ApiResponse.NotSent, $"the TTL of the lock of \"{path}\" has passed"));
}
