using System.Diagnostics;

namespace RaftSim.Cli.Commands.Vars;

/// <summary>
/// <c>raftsim var lock</c>. The command runs only within the TTL of the last renewal, counted from the moment when that
/// renewal was sent. The server counts from a later moment, so the command has ended before the lock expires.
/// </summary>
internal sealed class VarLock
{
    private const string Failure = "Lock error: ";
    private const int Conflict = 409;

    // The parts of the TTL after which the lock is renewed, the command gets SIGTERM, and it gets SIGKILL.
    private const double RenewAt = 0.2;
    private const double StopAt = 0.8;
    private const double KillAt = 0.9;

    private static readonly Duration _usual = Duration.Seconds(15);

    private readonly VarRun _run;
    private readonly VarData _wanted;
    private readonly string[] _command;
    private readonly string _path;
    private readonly TimeSpan _ttl;
    private readonly Duration _backoff;
    private readonly Retries _retries;
    private bool _mayHold;
    private long _renewed;

    /// <summary>Reads the options and arguments.</summary>
    public VarLock(VarRun run)
    {
        _run = run;
        Queue<string> arguments = new(run.Options.Arguments);
        VarData given = run.Options.Input().TakeVariable(arguments);
        _command = arguments.Count > 0 ? [.. arguments] : throw new UsageException("var lock: needs a command after the path");
        Duration ttl = run.Options.Span("ttl", given.Lock?.TTL) ?? _usual;
        Duration delay = run.Options.Span("delay", given.Lock?.LockDelay) ?? _usual;
        _ttl = ttl <= Duration.Seconds(24 * 3_600)
            ? ttl.ToTimeSpan()
            : throw new UsageException($"-ttl \"{ttl}\": must be at most 24h");

        // With an id of our own, a repeated request cannot conflict with the lock that its first attempt has taken.
        _wanted = given with { Lock = new(Guid.NewGuid().ToString(), ttl.ToString(), delay.ToString()) };
        _path = VarClient.PathOf(given.Path);
        _backoff = new[] { run.Options.Span("backoff") ?? _ttl * 1.1, Duration.Seconds(45) }.Min();
        _retries = Retries.Usual with { Count = (int)(run.Options.Number("max-retry", int.MaxValue) ?? int.MaxValue) };
    }

    private enum Attempt
    {
        Held,
        Taken,
        Outdated,
    }

    private VarClient Client => _run.Client;

    private TimeProvider Time => _run.Terminal.Time;

    // What proves to the server that a request comes from the holder.
    private VarData Proof => new() { Namespace = _wanted.Namespace, Lock = new(_wanted.Lock!.ID) };

    /// <summary>Runs the command under the lock, and returns its exit code.</summary>
    public async Task<int> RunAsync()
    {
        ProcessStartInfo start = await CommandStart.OfAsync(_command, _run.Options.Flag("shell"), _run.Terminal);
        await using LockedProcess child = new(_run.Terminal);
        await child.CatchSignalsAsync();
        try
        {
            if (!await AcquireAsync(child.Interrupted))
            {
                return 0;
            }

            _run.Options.Explain($"Holding the lock; running: {string.Join(' ', _command)}");
            return await HoldAsync(child, child.RunAsync(start));
        }
        catch (OperationCanceledException) when (child.Interrupted.IsCancellationRequested)
        {
            return child.InterruptedCode;
        }
        finally
        {
            await ReleaseAsync();
        }
    }

    private async Task<bool> AcquireAsync(CancellationToken interrupted)
    {
        ApiReply? seen = null;
        while (true)
        {
            // The read ends when the holder releases the lock. It also gets the items, which taking the lock would remove.
            (string query, TimeSpan limit) = VarReads.After(seen, _backoff);
            bool isFirst = seen is null;
            Retries retries = _retries with { Attempt = limit, Total = limit + _retries.Total };
            seen = await Client.SendAsync(HttpMethod.Get, _path + query, null, retries, interrupted);
            if (seen.Status is 403 && _wanted.Items is null)
            {
                throw UsageException.Whole($"{Failure}{seen.Problem}: the token must be able to read \"{_wanted.Path}\", "
                    + "because taking the lock would otherwise remove its items");
            }

            VarData? stored = seen.Status is 403 ? null : Client.Found(seen, Failure);
            Attempt attempt = await TryAcquireAsync(stored, interrupted);
            if (attempt is Attempt.Held)
            {
                return true;
            }

            if (attempt is Attempt.Outdated)
            {
                seen = null;
                continue;
            }

            bool returns = _run.Options.Flag("early-return");
            if (isFirst && (_run.Terminal.Screen is not null || _run.Options.Flag("verbose")))
            {
                _run.Terminal.Error.WriteLine($"\"{_wanted.Path}\" is locked; {(returns ? "nothing was run" : "waiting")}");
            }

            if (returns)
            {
                return false;
            }

            await (seen.Status is 403 ? Task.Delay(_backoff.ToTimeSpan(), Time, interrupted) : Client.PauseAsync(interrupted));
        }
    }

    private async Task<Attempt> TryAcquireAsync(VarData? stored, CancellationToken interrupted)
    {
        VarData variable = _wanted with { Items = _wanted.Items ?? stored?.Items };
        ApiReply? reply = null;
        if (_wanted.Items is null && stored is { Items.Count: > 0 })
        {
            // lock-acquire has no check-and-set, and could undo a write since the read. A write with an id also locks.
            reply = await TakeAsync($"?cas={stored.ModifyIndex}", Proof with { Items = stored.Items }, interrupted);
            if (reply.Status is Conflict)
            {
                // The index 0 means that the variable is locked or deleted.
                bool isLocked = Client.Read<VarData>(reply, Failure, Conflict).ModifyIndex == 0
                    && (await Client.SendAsync(HttpMethod.Get, _path, null, _retries, interrupted)).Status is not 404;
                return isLocked ? Attempt.Taken : Attempt.Outdated;
            }
        }

        reply = reply is null or { Status: 200 } ? await TakeAsync("?lock-acquire", variable, interrupted) : reply;

        // The TTL may have begun with an earlier attempt, so only a renewal shows how long the lock lasts.
        reply = reply.Status is 200 ? await RenewAsync(interrupted) : reply;
        return reply.Status switch
        {
            200 => Time.GetElapsedTime(_renewed) < _ttl * StopAt ? Attempt.Held : Attempt.Outdated,
            Conflict => Attempt.Taken,
            _ => throw Client.Error(reply, Failure),
        };
    }

    private async Task<ApiReply> TakeAsync(string query, VarData variable, CancellationToken interrupted)
    {
        bool mayHaveHeld = _mayHold;
        _mayHold = true;
        ApiReply reply = await Client.SendAsync(HttpMethod.Put, _path + query, variable, _retries, interrupted);
        _mayHold = mayHaveHeld || reply.Status is 200 || Client.IsInDoubt;
        return reply;
    }

    private async Task<ApiReply> RenewAsync(CancellationToken cancellation)
    {
        Retries retries = _retries with { Attempt = Shorter(_ttl / 4), Total = _ttl };
        ApiReply reply = await Client.SendAsync(HttpMethod.Put, _path + "?lock-renew", Proof, retries, cancellation);
        _renewed = reply.Status is 200 ? Client.LastSent : _renewed;
        return reply;
    }

    private async Task<int> HoldAsync(LockedProcess child, Task<int> exit)
    {
        using CancellationTokenSource ended = new();
        Task<string> loss = KeepAsync(ended.Token);
        if (await Task.WhenAny(exit, loss) == exit)
        {
            await ended.CancelAsync();
            await ((Task)loss).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return await exit;
        }

        await child.StopAsync(Shorter(Left(KillAt)));
        throw UsageException.Whole($"{Failure}the command was stopped, because {await loss}");
    }

    // Renews the lock for as long as that succeeds, and returns why it no longer does.
    private async Task<string> KeepAsync(CancellationToken ended)
    {
        while (true)
        {
            await Task.Delay(Left(RenewAt), Time, ended);
            using CancellationTokenSource late = new(Left(StopAt), Time);
            using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, ended);
            try
            {
                if (await RenewAsync(either.Token) is { Status: not 200 } refusal)
                {
                    _mayHold = refusal.Status is not (Conflict or 404);
                    return $"the lock of \"{_wanted.Path}\" {(_mayHold ? "cannot be renewed" : "is lost")}: {refusal.Problem}";
                }
            }
            catch (OperationCanceledException) when (!ended.IsCancellationRequested)
            {
                return $"the cluster has not renewed the lock of \"{_wanted.Path}\" in time";
            }
        }
    }

    // A lock that is not released expires, so a failure here does not change the exit code.
    private async Task ReleaseAsync()
    {
        if (!_mayHold)
        {
            return;
        }

        _run.Options.Explain("Releasing the lock");
        bool isLive = _renewed != 0 && Left(StopAt) > TimeSpan.Zero;
        Retries retries = isLive ? _retries : new(TimeSpan.FromSeconds(2), TimeSpan.Zero);
        ApiReply reply = await Client.SendAsync(HttpMethod.Put, _path + "?lock-release", Proof, retries, CancellationToken.None);

        // A repeated release is refused if its first attempt was carried out.
        if (isLive && reply.Status is not 200 && (VarClient.IsPassing(reply) || !Client.IsInDoubt))
        {
            _run.Terminal.Error.WriteLine(CommandLine.LineOf($"The lock was not released, and will expire: {reply.Problem}"));
        }
    }

    // Limits a part of a long TTL.
    private static TimeSpan Shorter(TimeSpan span) => span < Retries.Usual.Attempt ? span : Retries.Usual.Attempt;

    private TimeSpan Left(double part) => TimeSpan.FromTicks(Math.Max(0, ((_ttl * part) - Time.GetElapsedTime(_renewed)).Ticks));
}
