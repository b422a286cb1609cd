namespace RaftSim.Client;

/// <summary>
/// Sends requests to the server that responded last, and retries transient failures on the next server. Thread-safe.
/// </summary>
internal sealed class ServerPool : IDisposable
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(250);

    private readonly ApiCertificates _certificates;
    private readonly Lock _gate = new();

    // The configured addresses, followed by those discovered from a local cluster.
    private readonly List<ApiLink> _links;
    private volatile ApiLink _current;
    private volatile bool _hasAnswered;

    public ServerPool(ClusterClientOptions options)
    {
        ApiAddress[] addresses = ApiAddress.ParseAll(
            options.Given(NomadVariable.Address) ?? new("", ApiAddress.Default), options.HasTlsSettings);
        (Options, Count, _certificates) = (options, addresses.Length, new(options));
        TimeSpan connectLimit = TimeSpan.FromSeconds(Count > 1 ? 4 : 30);
        _links =
            [.. addresses.Select(address => new ApiLink(address, options, _certificates) { ConnectLimit = connectLimit })];
        _current = _links[0];
        Usual = new(Retries.AnswerLimit, options.RetryTime == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : options.RetryTime);
    }

    public ClusterClientOptions Options { get; }

    /// <summary>The number of configured addresses.</summary>
    public int Count { get; }

    /// <summary>The server that gets the next request.</summary>
    public ApiLink Current => _current;

    /// <summary>The retry policy of an ordinary call.</summary>
    public Retries Usual { get; }

    /// <summary>
    /// Sends a request until the response is not retryable or the retries are exhausted, and returns the last response.
    /// </summary>
    public async Task<ApiReply> SendAsync(
        HttpMethod method, string path, string? body, Retries retries, CancellationToken cancellation)
    {
        bool isInDoubt = false;
        ApiReply? answered = null;
        long start = Options.Time.GetTimestamp();
        for (long attempts = 1; ; attempts++)
        {
            (ApiLink link, long sentAt) = (_current, Options.Time.GetTimestamp());

            // A slow server gets the whole timeout. If it hangs, the grace period is left for the next address.
            TimeSpan limit = Retries.Shorter(retries.Attempt, TimeLeft());
            limit = retries.Total > TimeSpan.Zero && attempts < Count ? Retries.Shorter(limit, retries.Total) : limit;
            ApiReply reply =
                await link.ExchangeAsync(method, path, body, limit, cancellation, retries.Class).ConfigureAwait(false);
            NoteAnswer(reply);
            isInDoubt |= method != HttpMethod.Get && reply is { IsPassing: true, IsPostponed: false };
            reply = reply with { SentAt = sentAt, IsInDoubt = isInDoubt };
            if (!(retries.When?.Invoke(reply) ?? reply.IsPassing))
            {
                return reply;
            }

            bool isLocalMove = Count == 1 && retries.Total > TimeSpan.Zero
                && await MoveInLocalClusterAsync(link, TimeLeft(), cancellation).ConfigureAwait(false);
            MoveOn(link);
            answered = reply.Status > 0 ? reply : answered;
            if (attempts > retries.Count || TimeLeft() <= _pause
                || (attempts >= Count && Options.Time.GetElapsedTime(start) >= TimeFor(retries)))
            {
                // Prefer an HTTP response: "no leader" is more informative than a connection failure.
                return (answered ?? reply) with { IsInDoubt = isInDoubt };
            }

            if (attempts % Count == 0 && !isLocalMove)
            {
                retries.Pausing?.Invoke(reply);
                await PauseAsync(cancellation).ConfigureAwait(false);
            }
        }

        TimeSpan TimeLeft() => Retries.Longer(TimeSpan.Zero, retries.Deadline - Options.Time.GetElapsedTime(start));
    }

    /// <summary>Waits for the backoff between two rounds of attempts.</summary>
    public Task PauseAsync(CancellationToken cancellation) => Task.Delay(_pause, Options.Time, cancellation);

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _links.ForEach(static link => link.Dispose());
        }
    }

    private static int PortOf(string url) => Uri.TryCreate(url, UriKind.Absolute, out Uri? address) ? address.Port : 0;

    private void NoteAnswer(ApiReply reply)
    {
        if (reply.Headers is not null)
        {
            _hasAnswered = true;
        }
    }

    private TimeSpan TimeFor(Retries retries) => _hasAnswered || !Options.IsInteractive ? retries.Total : TimeSpan.Zero;

    // Concurrent requests may fail on the same server; only the first advances, so that no server is skipped.
    private void MoveOn(ApiLink failed)
    {
        lock (_gate)
        {
            _current = _current == failed ? _links[(_links.IndexOf(failed) + 1) % Count] : _current;
        }
    }

    // In `raftsim cluster`, the port of a killed, paused or isolated server still lists the other servers. Only the port changes,
    // so that the token is never sent to a host that the user did not specify.
    private async Task<bool> MoveInLocalClusterAsync(ApiLink failed, TimeSpan timeLeft, CancellationToken cancellation)
    {
        TimeSpan limit = Retries.Shorter(TimeSpan.FromSeconds(2), timeLeft);
        ApiReply reply = await failed.ExchangeAsync(HttpMethod.Get, "/ui/lab", null, limit, cancellation).ConfigureAwait(false);
        NoteAnswer(reply);
        (string Name, string State, int Port)[] servers =
        [
            .. (reply.TryRead(static lab => lab["Servers"].Items) ?? [])
                .Select(static one => (one["Name"].Text, one["State"].Text, Port: PortOf("http://" + one["Http"].Text)))
                .Where(static one => one.Port > 0),
        ];
        if (Array.Find(servers, one => one.Port == PortOf(failed.Address.Url)) is not { State: not (null or "running") } asked
            || Array.Find(servers, static one => one.State is "running") is not { Port: > 0 } other)
        {
            return false;
        }

        string url = new UriBuilder(failed.Address.Url) { Port = other.Port }.Uri.AbsoluteUri.TrimEnd('/');
        ApiAddress address = failed.Address with { Url = url };
        lock (_gate)
        {
            _current = _links.Find(link => link.Address == address) ?? new(address, Options, _certificates);
            _links.AddRange(_links.Contains(_current) ? [] : [_current]);
        }

        Options.Log?.Invoke($"{asked.Name} is {asked.State}; trying {other.Name} at {url}");
        return true;
    }
}
