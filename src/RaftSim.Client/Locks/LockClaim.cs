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
    public const double StopAt = 0.8;

    private const double RenewAt = 0.2;

    // A client-generated lock ID makes lock-acquire idempotent.
    private readonly VarData _proof = new() { Namespace = options.Namespace, Lock = new(Guid.NewGuid().ToString()) };
    private readonly TimeProvider _time = client.Servers.Options.Time;
    private readonly Retries _usual = client.Servers.Usual with { Count = options.RetriesMax };
    private volatile bool _mayHold;

    // A lower bound for the time at which the server last started its TTL timer.
    private long _renewedAt = client.Servers.Options.Time.GetTimestamp();

    public string Path => path;

    /// <summary>The index at which the lock was acquired.</summary>
    public ulong Index { get; private set; }

    /// <summary>Whether a caller that has acquired the lock may still act.</summary>
    public bool IsLive => Left(StopAt) > TimeSpan.Zero;

    // Short enough to reach a working server in time, even if a minority of the servers hangs.
    private TimeSpan RenewalLimit => Retries.Shorter(options.Ttl / Math.Max(4, client.Servers.Count + 1), _usual.Attempt);

    /// <summary>Whether a response indicates that this ID does not hold the lock.</summary>
    public static bool IsLoss(ApiReply reply) =>
        reply.Status is not 200 && (reply.Status is VarClient.Conflict || reply.Says("variable doesn't "));

    /// <summary>Returns the time until the given fraction of the TTL has elapsed.</summary>
    public TimeSpan Left(double part) =>
        Retries.Longer(TimeSpan.Zero, (options.Ttl * part) - _time.GetElapsedTime(Volatile.Read(ref _renewedAt)));

    /// <summary>
    /// Tries to acquire the lock. The caller holds the lock if the status is 200 and the claim <see cref="IsLive"/>. Otherwise,
    /// whatever may have been acquired is released.
    /// </summary>
    /// <param name="stored">The variable as it was just read.</param>
    /// <param name="retries">The retry policy of each request.</param>
    /// <param name="cancellation">Cancels the attempt.</param>
    public async Task<ApiReply> AcquireAsync(VarData? stored, Retries retries, CancellationToken cancellation)
    {
        bool isHeld = false;
        try
        {
            ApiReply reply = options.Items is { } items
                ? await TakeAsync(items, keepsItems: false, retries, cancellation).ConfigureAwait(false)
                : await TakeKeepingItemsAsync(stored, retries, cancellation).ConfigureAwait(false);

            // The timer may have started with an earlier attempt, so only a renewal shows how long the lock lasts.
            reply = reply.Status is 200 ? await RenewAsync(retries, cancellation).ConfigureAwait(false) : reply;
            Index = reply.Status is 200 ? reply.Read(VarData.Read).ModifyIndex : 0;
            isHeld = reply.Status is 200 && IsLive;
            return reply;
        }
        finally
        {
            await (isHeld ? Task.CompletedTask : ReleaseAsync(Retries.GraceMin)).ConfigureAwait(false);
        }
    }

    /// <summary>Replaces the items of the variable, whose lock the caller holds.</summary>
    public async Task<VarData> WriteAsync(IReadOnlyDictionary<string, string> items, CancellationToken cancellation)
    {
        // lock-acquire would also acquire a lock that was lost and is free again.
        ApiReply reply = await RenewAsync(_usual, cancellation).ConfigureAwait(false) with { IsInDoubt = false };
        reply =
            reply.Status is 200 ? await TakeAsync(items, keepsItems: false, _usual, cancellation).ConfigureAwait(false) : reply;
        return IsLoss(reply) && !reply.IsInDoubt
            ? throw new ClusterException(ClusterErrorKind.Conflict, $"the lock of \"{path}\" is lost: {reply.Problem}")
            : reply.Read(VarData.Read);
    }

    /// <summary>Renews the lock periodically until renewal fails, and returns the reason.</summary>
    public async Task<string> KeepAsync(CancellationToken released)
    {
        // Only a rejection by a server ends the lock early. Any other error may come from a proxy, and be transient.
        string cause = "";
        Retries retries = _usual with
        {
            Total = TimeSpan.MaxValue,
            When = static reply => reply.Status is not 200 && !IsLoss(reply),
            Pausing = reply => cause = ": " + reply.Problem,
        };
        while (true)
        {
            await Task.Delay(Left(RenewAt), _time, released).ConfigureAwait(false);
            using CancellationTokenSource late = new(Left(StopAt), _time);
            using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, released);
            cause = "";
            try
            {
                if (await RenewAsync(retries, either.Token).ConfigureAwait(false) is { Status: not 200 } refusal)
                {
                    _mayHold = !IsLoss(refusal);
                    return $"the lock of \"{path}\" {(_mayHold ? "cannot be renewed" : "is lost")}: {refusal.Problem}";
                }
            }
            catch (OperationCanceledException) when (!released.IsCancellationRequested)
            {
                return $"the cluster has not renewed the lock of \"{path}\" in time{cause}";
            }
        }
    }

    /// <summary>Releases the lock if this claim may hold it. A failure is only logged, because the lock then expires.</summary>
    public Task ReleaseAsync() => ReleaseAsync(IsLive ? _usual.Total : Retries.GraceMin);

    private async Task ReleaseAsync(TimeSpan retryTime)
    {
        bool isLive = IsLive;
        Retries retries = _usual with { Attempt = RenewalLimit, Total = retryTime, Class = RequestClass.Renewal };
        ApiReply? reply;
        try
        {
            reply = _mayHold
                ? await PutWithinTtlAsync("?lock-release", _proof, retries, CancellationToken.None).ConfigureAwait(false)
                : null;
        }
        catch (ObjectDisposedException)
        {
            reply = new(ApiReply.NotSent, "its client was disposed");
        }

        // A retried release is refused if its first attempt was applied.
        if (isLive && reply is { Status: not 200 } and ({ IsPassing: true } or { IsInDoubt: false }) && !IsLoss(reply))
        {
            client.Servers.Options.Log?.Invoke($"The lock was not released, and will expire: {reply.Problem}");
        }
    }

    // lock-acquire replaces the items. RaftSim honours keep-items; for Nomad, the items just read are sent back. They are re-read
    // before each retry, which would otherwise overwrite all writes made during an outage.
    private async Task<ApiReply> TakeKeepingItemsAsync(VarData? stored, Retries retries, CancellationToken cancellation)
    {
        long start = _time.GetTimestamp();
        for (long attempts = 1; ; attempts++)
        {
            ApiReply reply =
                await TakeAsync(stored?.Items, keepsItems: true, retries with { Count = 0 }, cancellation).ConfigureAwait(false);
            TimeSpan left = retries.Total - _time.GetElapsedTime(start);
            if (!reply.IsPassing || attempts > retries.Count || Retries.Shorter(left, Left(1)) <= TimeSpan.Zero)
            {
                return reply;
            }

            await client.Servers.PauseAsync(cancellation).ConfigureAwait(false);
            ApiReply read = await client
                .SendAsync(HttpMethod.Get, path, "", null, retries with { Total = left, Cutoff = Left(1) }, cancellation)
                .ConfigureAwait(false);
            if (read.Status is not (200 or 403 or 404))
            {
                return reply;
            }

            stored = read.Status is 403 ? null : VarClient.Found(read);
        }
    }

    private async Task<ApiReply> TakeAsync(
        IReadOnlyDictionary<string, string>? items, bool keepsItems, Retries retries, CancellationToken cancellation)
    {
        bool mayHaveHeld = _mayHold;
        _mayHold = true;
        VarLockData terms = new(_proof.Lock!.ID, GoDuration.Format(options.Ttl), GoDuration.Format(options.Delay));
        VarData wanted = _proof with { Path = path, Items = items, Lock = terms };

        // After cancellation, an in-flight request gets a grace period. Otherwise the release could overtake it and leave the
        // lock held.
        using CancellationTokenSource late = new(Timeout.InfiniteTimeSpan, _time);
        await using var grace = cancellation.Register(() => late.CancelAfter(Retries.GraceMin)).ConfigureAwait(false);
        string query = keepsItems ? "?lock-acquire&keep-items" : "?lock-acquire";
        ApiReply reply = await PutWithinTtlAsync(query, wanted, retries, late.Token).ConfigureAwait(false);
        _mayHold = mayHaveHeld || reply is { Status: 200 } or { IsInDoubt: true };
        return reply;
    }

    private async Task<ApiReply> RenewAsync(Retries retries, CancellationToken cancellation)
    {
        retries = retries with { Attempt = RenewalLimit, Class = RequestClass.Renewal };
        ApiReply reply = await client.SendAsync(HttpMethod.Put, path, "?lock-renew", _proof, retries, cancellation)
            .ConfigureAwait(false);
        if (reply.Status is 200 && reply.SentAt > Volatile.Read(ref _renewedAt))
        {
            Volatile.Write(ref _renewedAt, reply.SentAt);
        }

        return reply;
    }

    private Task<ApiReply> PutWithinTtlAsync(string query, VarData body, Retries retries, CancellationToken cancellation) =>
        Left(1) is { Ticks: > 0 } left
            ? client.SendAsync(HttpMethod.Put, path, query, body, retries with { Cutoff = left }, cancellation)
            : Task.FromResult(new ApiReply(ApiReply.NotSent, $"the TTL of the lock of \"{path}\" has passed"));
}
