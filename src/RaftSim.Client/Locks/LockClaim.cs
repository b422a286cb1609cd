using static RaftSim.Client.VarClient;

namespace RaftSim.Client;

/// <summary>
/// One caller's requests for a lock. The caller may act only within the TTL of the last renewal, counted from the moment when
/// that renewal was sent. The server counts from a later moment, so the caller has stopped before the lock expires.
/// </summary>
internal sealed class LockClaim(VarClient client, string path, LockOptions options)
{
    /// <summary>The part of the TTL after which the holder must stop.</summary>
    public const double StopAt = 0.8;

    private const double RenewAt = 0.2;

    // With an id of our own, a repeated request cannot conflict with the lock that its first attempt has taken.
    private readonly VarData _proof = new() { Namespace = options.Namespace, Lock = new(Guid.NewGuid().ToString()) };
    private readonly TimeProvider _time = client.Servers.Options.Time;
    private readonly Retries _usual = client.Servers.Usual with { Count = options.RetriesMax };
    private bool _mayHold;
    private long _renewedAt;

    private enum Attempt
    {
        Held,
        Taken,
        Outdated,
    }

    public string Path => path;

    /// <summary>The index at which the lock was taken.</summary>
    public ulong Index { get; private set; }

    // Even if a minority of the servers hangs, one that works is asked in time.
    private TimeSpan RenewalLimit => Retries.Shorter(options.Ttl / Math.Max(4, client.Servers.Count + 1), _usual.Attempt);

    /// <summary>Returns the time until a part of the TTL has passed.</summary>
    public TimeSpan Left(double part) => Volatile.Read(ref _renewedAt) is not 0 and long renewedAt
        ? new(Math.Max(0, ((options.Ttl * part) - _time.GetElapsedTime(renewedAt)).Ticks))
        : TimeSpan.Zero;

    /// <summary>Takes the lock. Returns false if another caller has it for the whole time.</summary>
    public async Task<bool> AcquireAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        long start = _time.GetTimestamp();
        Action? taken = options.Taken;
        ApiReply? seen = null;
        for (TimeSpan left = timeout; ;)
        {
            // The read ends when the holder releases the lock. It also gets the items, which taking the lock would remove.
            Retries retries = left > _usual.Total ? _usual with { Total = left } : _usual;
            TimeSpan wait = Retries.Shorter(left, options.Backoff);
            await (seen?.Status is 403 ? Task.Delay(wait, _time, cancellation) : Task.CompletedTask).ConfigureAwait(false);
            seen = await client.ReadAfterAsync(path, seen, wait, retries, cancellation).ConfigureAwait(false);
            if (seen.Status is 403 && options.Items is null)
            {
                throw new ClusterException(ClusterErrorKind.Denied, $"{seen.Problem}: the token must be able to read "
                    + $"\"{path}\", because taking the lock would otherwise remove its items");
            }

            VarData? stored = seen.Status is 403 ? null : Found(seen);
            Attempt attempt = await AttemptAsync(stored, retries, cancellation).ConfigureAwait(false);
            left = timeout - _time.GetElapsedTime(start);
            if (attempt is Attempt.Taken)
            {
                Interlocked.Exchange(ref taken, null)?.Invoke();
            }

            if (attempt is Attempt.Held || (attempt is Attempt.Taken && left <= TimeSpan.Zero))
            {
                return attempt is Attempt.Held;
            }

            seen = attempt is Attempt.Outdated ? null : seen;
        }
    }

    /// <summary>Renews the lock for as long as that succeeds, and returns why it no longer does.</summary>
    public async Task<string> KeepAsync(CancellationToken released)
    {
        // Only the word of a server ends the lock early. Any other error may be that of a proxy, and pass.
        Retries retries = _usual with { Total = options.Ttl, When = static reply => reply.Status is not 200 && !IsLoss(reply) };
        while (true)
        {
            await Task.Delay(Left(RenewAt), _time, released).ConfigureAwait(false);
            using CancellationTokenSource late = new(Left(StopAt), _time);
            using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, released);
            string cause = "";
            try
            {
                Retries noted = retries with { Pausing = reply => cause = ": " + reply.Problem };
                if (await RenewAsync(noted, either.Token).ConfigureAwait(false) is { Status: not 200 } refusal)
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

    /// <summary>Frees the lock if this caller may have it. A failure is only logged, because the lock then expires.</summary>
    public async Task ReleaseAsync()
    {
        bool isLive = Left(StopAt) > TimeSpan.Zero;
        Retries retries = isLive ? _usual with { Attempt = RenewalLimit } : new(TimeSpan.FromSeconds(2), TimeSpan.Zero);
        ApiReply? reply;
        try
        {
            reply = _mayHold
                ? await PutAsync("?lock-release", _proof, retries, CancellationToken.None).ConfigureAwait(false)
                : null;
        }
        catch (ObjectDisposedException)
        {
            reply = new(ApiReply.NotSent, "its client was disposed");
        }

        // A repeated release is refused if its first attempt was carried out.
        if (isLive && reply is { Status: not 200 } and ({ IsPassing: true } or { IsInDoubt: false }))
        {
            client.Servers.Options.Log?.Invoke($"The lock was not released, and will expire: {reply.Problem}");
        }
    }

    private static bool IsLoss(ApiReply reply) => reply.Status is Conflict || reply.Says("variable doesn't ");

    private async Task<Attempt> AttemptAsync(VarData? stored, Retries retries, CancellationToken cancellation)
    {
        VarData wanted = _proof with { Path = path, Items = options.Items ?? stored?.Items };
        ApiReply? reply = null;
        if (options.Items is null && stored is { Items.Count: > 0 })
        {
            // lock-acquire has no check-and-set, and could undo a write since the read. A write with an id also locks.
            reply = await TakeAsync($"?cas={stored.ModifyIndex}", wanted, retries, cancellation).ConfigureAwait(false);
            if (reply.Status is Conflict)
            {
                return Met(reply).ModifyIndex > 0 || await client.IsMissingAsync(path, cancellation).ConfigureAwait(false)
                    ? Attempt.Outdated
                    : Attempt.Taken;
            }
        }

        if (reply is null or { Status: 200 })
        {
            VarLockData terms = new(_proof.Lock!.ID, GoDuration.Format(options.Ttl), GoDuration.Format(options.Delay));
            reply = await TakeAsync("?lock-acquire", wanted with { Lock = terms }, retries, cancellation).ConfigureAwait(false);
        }

        // The TTL may have begun with an earlier attempt, so only a renewal shows how long the lock lasts.
        reply = reply.Status is 200 ? await RenewAsync(retries, cancellation).ConfigureAwait(false) : reply;
        if (reply.Status is not 200 && IsLoss(reply))
        {
            return Attempt.Taken;
        }

        Index = reply.Read(VarData.Read).ModifyIndex;
        return Left(StopAt) > TimeSpan.Zero ? Attempt.Held : Attempt.Outdated;
    }

    private async Task<ApiReply> TakeAsync(string query, VarData wanted, Retries retries, CancellationToken cancellation)
    {
        bool mayHaveHeld = _mayHold;
        _mayHold = true;

        // A request that was sent gets time for its answer. Otherwise the release could overtake it, and leave the lock taken.
        using CancellationTokenSource late = new();
        await using var grace = cancellation.Register(() => late.CancelAfter(TimeSpan.FromSeconds(1))).ConfigureAwait(false);
        ApiReply reply = await PutAsync(query, wanted, retries, late.Token).ConfigureAwait(false);
        _mayHold = mayHaveHeld || reply is { Status: 200 } or { IsInDoubt: true };
        return reply;
    }

    private async Task<ApiReply> RenewAsync(Retries retries, CancellationToken cancellation)
    {
        ApiReply reply = await PutAsync("?lock-renew", _proof, retries with { Attempt = RenewalLimit }, cancellation)
            .ConfigureAwait(false);
        Volatile.Write(ref _renewedAt, reply.Status is 200 ? reply.SentAt : _renewedAt);
        return reply;
    }

    private Task<ApiReply> PutAsync(string query, VarData body, Retries retries, CancellationToken cancellation) =>
        client.SendAsync(HttpMethod.Put, path, query, body, retries, cancellation);
}
