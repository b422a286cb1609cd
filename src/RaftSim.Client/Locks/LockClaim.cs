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
// 4. A response is a success only if it names this lock, or for a release, the variable. A proxy's sign-in page has status 200.
// 5. A request that replaces the items is not sent again if it may have been applied. It also names the index that it
//    replaces, so RaftSim refuses a late copy after any other change, including the release. Nomad ignores that index.

/// <summary>The lifecycle of one lock ID: acquires the lock once, renews it, and releases it.</summary>
internal sealed class LockClaim(VarClient client, string path, LockOptions options)
{
    /// <summary>The fraction of the TTL after which the holder must stop.</summary>
    public const double StopFraction = 0.8;

    private const double RenewFraction = 0.2;
    private const string KeepItems = "?lock-acquire&keep-items";

    // A client-generated lock ID makes lock-acquire idempotent.
    private readonly VarData _idBody = new() { Lock = new(Guid.NewGuid().ToString()) };
    private readonly TimeProvider _time = client.Servers.Options.Time;
    private readonly RetryPolicy _retries = client.Servers.DefaultPolicy with { RetriesMax = options.RetriesMax };
    private volatile bool _mayHold;

    // A lower bound for the time at which the server last started its TTL timer.
    private long _renewedAt = client.Servers.Options.Time.GetTimestamp();

    public string Path => path;

    /// <summary>The index at which the lock was acquired.</summary>
    public ulong Index { get; private set; }

    /// <summary>Whether the lock was granted, but its first renewal was refused before it could have expired.</summary>
    public bool HasVanished { get; private set; }

    /// <summary>Whether the lease is still valid, so that the holder may act.</summary>
    public bool IsValid => Remaining(StopFraction) > TimeSpan.Zero;

    // Short enough to reach a working server in time, even if a minority of the servers hangs.
    private TimeSpan RenewalTimeout =>
        RetryPolicy.Min(options.Ttl / Math.Max(4, client.Servers.Count + 1), _retries.AttemptTimeout);

    /// <summary>Whether a response indicates that this ID does not hold the lock.</summary>
    public static bool IsLockLost(ApiResponse response) =>
        response is { Status: not 200, IsForeign: false }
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
                ? await AcquireReplacingItemsAsync(stored, items, retries, cancellation).ConfigureAwait(false)
                : await AcquireKeepingItemsAsync(stored, retries, cancellation).ConfigureAwait(false);

            // The timer may have started with an earlier attempt, so only a renewal shows how long the lock lasts.
            if (response.Status is 200)
            {
                response = await RenewAsync(retries, cancellation).ConfigureAwait(false);
                HasVanished = IsLockLost(response) && IsValid;
            }
            else if (options.Items is not null && response.IsOutcomeUnknown
                && await RenewAsync(retries, cancellation).ConfigureAwait(false) is { Status: 200 } renewal)
            {
                response = renewal;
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
        ApiResponse response;
        ulong? refusedIndex = null;
        while (true)
        {
            // On Nomad, lock-acquire would also acquire a lock that was lost and is free again.
            response = await RenewAsync(_retries, cancellation).ConfigureAwait(false) with { IsOutcomeUnknown = false };
            if (response.Status is not 200)
            {
                break;
            }

            ulong index = response.Read(VarData.Read).ModifyIndex;
            response = await ReplaceItemsAsync(index, items, _retries, cancellation).ConfigureAwait(false);

            // An earlier write of this holder, whose outcome was unknown, may have been applied since the renewal.
            if (response.Status is not VarClient.Conflict || index == refusedIndex)
            {
                break;
            }

            refusedIndex = index;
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
            ShouldRetry = response => Verified(response, NamesLock).Status is not 200 && !IsLockLost(response),
            OnBackoff = response => cause = ": " + Verified(response, NamesLock).ErrorMessage,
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

    private static ApiResponse Verified(ApiResponse response, Func<VarData, bool> isExpected) =>
        response.Status is not 200 || (response.TryRead(VarData.Read) is { } variable && isExpected(variable))
            ? response
            : response with
            {
                Status = ApiResponse.Unrecognized,
                IsOutcomeUnknown = true,
                Problem = $"{response.Address} did not respond like a RaftSim server: its response is not about this lock",
            };

    private async Task ReleaseAsync(TimeSpan retryTime)
    {
        bool isValid = IsValid;
        RetryPolicy retries =
            _retries with { AttemptTimeout = RenewalTimeout, TotalTimeout = retryTime, Class = RequestClass.Renewal };
        ApiResponse? response;
        try
        {
            response = _mayHold
                ? Verified(
                    await PutWithinTtlAsync("?lock-release", _idBody, retries, CancellationToken.None).ConfigureAwait(false),
                    variable => string.Equals(variable.Path, path, StringComparison.Ordinal) && !NamesLock(variable))
                : null;
        }
        catch (ObjectDisposedException)
        {
            response = new(ApiResponse.NotSent, "its client was disposed");
        }

        // A retried release is refused if its first attempt was applied.
        bool isRefusedRetry = response is { IsTransient: false, IsOutcomeUnknown: true, Status: not ApiResponse.Unrecognized };
        if (isValid && response is { Status: not 200 } && !isRefusedRetry && !IsLockLost(response))
        {
            client.Servers.Options.Log?.Invoke($"The lock was not released, and will expire: {response.ErrorMessage}");
        }
    }

    // Nomad ignores keep-items and replaces the items, so those just read are sent back. They are re-read before each retry,
    // which would otherwise overwrite all writes made during an outage.
    private async Task<ApiResponse> AcquireKeepingItemsAsync(VarData? stored, RetryPolicy retries, CancellationToken cancellation)
    {
        long start = _time.GetTimestamp();
        for (long attempts = 1; ; attempts++)
        {
            ApiResponse response =
                await PutLockAsync(KeepItems, stored?.Items, retries with { RetriesMax = 0 }, cancellation).ConfigureAwait(false);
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
            if (read.IsForeign || read.Status is not (200 or 403 or 404))
            {
                return response;
            }

            stored = read.IsDenied ? null : VarClient.ParseVariable(read);
        }
    }

    // A conflict of the index does not mean that the lock is held: the variable has changed since the read, or the token may not
    // read it. Only such a conflict has the index header, and its body has the index to try next.
    private async Task<ApiResponse> AcquireReplacingItemsAsync(
        VarData? stored, IReadOnlyDictionary<string, string> items, RetryPolicy retries, CancellationToken cancellation)
    {
        ulong index = stored?.ModifyIndex ?? 0;
        while (true)
        {
            ApiResponse response = await ReplaceItemsAsync(index, items, retries, cancellation).ConfigureAwait(false);
            bool isIndexConflict =
                response is { Status: VarClient.Conflict, Json.Exists: true } && response.Header("X-Nomad-Index").Length > 0;
            ulong current = isIndexConflict ? VarClient.ParseConflict(response).ModifyIndex : index;
            if (current == index)
            {
                return response;
            }

            cancellation.ThrowIfCancellationRequested();
            index = current;
        }
    }

    private Task<ApiResponse> ReplaceItemsAsync(
        ulong index, IReadOnlyDictionary<string, string> items, RetryPolicy retries, CancellationToken cancellation) =>
        PutLockAsync($"?lock-acquire&keep-items=false&lock-cas={index}", items, retries.AtMostOnce(), cancellation);

    private async Task<ApiResponse> PutLockAsync(
        string query, IReadOnlyDictionary<string, string>? items, RetryPolicy retries, CancellationToken cancellation)
    {
        bool mayHaveHeld = _mayHold;
        _mayHold = true;
        VarLockData lockData = new(_idBody.Lock!.ID, TimeSpanText.Format(options.Ttl), TimeSpanText.Format(options.Delay));
        VarData body = _idBody with { Path = path, Items = items, Lock = lockData };

        // After cancellation, an in-flight request gets a grace period. Otherwise the release could overtake it and leave the
        // lock held.
        using CancellationTokenSource timeout = new(Timeout.InfiniteTimeSpan, _time);
        await using var grace = cancellation.Register(() => timeout.CancelAfter(RetryPolicy.GraceMin)).ConfigureAwait(false);
        ApiResponse response = await PutWithinTtlAsync(query, body, retries, timeout.Token).ConfigureAwait(false);
        _mayHold = mayHaveHeld || response.Status is 200 || response.IsOutcomeUnknown;
        return Verified(response, NamesLock);
    }

    private async Task<ApiResponse> RenewAsync(RetryPolicy retries, CancellationToken cancellation)
    {
        retries = retries with { AttemptTimeout = RenewalTimeout, Class = RequestClass.Renewal };
        ApiResponse response = Verified(
            await client.SendAsync(HttpMethod.Put, path, "?lock-renew", _idBody, retries, cancellation).ConfigureAwait(false),
            NamesLock);
        if (response.Status is 200 && response.SentAt > Volatile.Read(ref _renewedAt))
        {
            Volatile.Write(ref _renewedAt, response.SentAt);
        }

        return response;
    }

    private bool NamesLock(VarData variable) => string.Equals(variable.Lock?.ID, _idBody.Lock!.ID, StringComparison.Ordinal);

    private Task<ApiResponse> PutWithinTtlAsync(
        string query, VarData body, RetryPolicy retries, CancellationToken cancellation) =>
        Remaining(1) is { Ticks: > 0 } left
            ? client.SendAsync(HttpMethod.Put, path, query, body, retries with { HardLimit = left }, cancellation)
            : Task.FromResult(new ApiResponse(ApiResponse.NotSent, $"the TTL of the lock of \"{path}\" has passed"));
}
