namespace RaftSim.Client;

/// <summary>The choice of an address whose server responds and, if possible, knows a leader.</summary>
/// <param name="Server">The chosen address.</param>
/// <param name="Response">Its response with the leader's Raft address, or its failure if no address has responded.</param>
/// <param name="Silent">The addresses that were asked, and had not responded when the choice was made.</param>
internal sealed record ServerChoice(EndpointClient Server, ApiResponse Response, EndpointClient[] Silent)
{
    private const string LeaderPath = "/v1/status/leader?stale";

    private static readonly TimeSpan _attemptDelayMax = TimeSpan.FromSeconds(4);

    /// <summary>
    /// Asks the addresses in order, within one timeout for all. As in RFC 8305, section 5, the next one is asked after a delay
    /// while the earlier requests continue. So a silent server costs only that delay, and a slow one can still be chosen.
    /// </summary>
    public static async Task<ServerChoice> MakeAsync(
        EndpointClient[] servers, TimeSpan timeout, TimeProvider time, CancellationToken cancellation)
    {
        using CancellationTokenSource chosen = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        TimeSpan attemptDelay = RetryPolicy.Min(_attemptDelayMax, timeout / servers.Length);
        long startedAt = time.GetTimestamp();
        ApiResponse?[] responses = new ApiResponse?[servers.Length];
        List<Task> requests = [];
        while (requests.Count < servers.Length && !responses.Any(KnowsLeader))
        {
            Task delay = Task.Delay(attemptDelay, time, chosen.Token);
            requests.Add(AskAsync(requests.Count));
            await WaitAsync(Task.WhenAny(requests[^1], delay), KnowsLeader).ConfigureAwait(false);
        }

        await WaitAsync(Task.WhenAll(requests), static response => response is { IsTransient: false }).ConfigureAwait(false);
        ApiResponse?[] received = responses[..requests.Count];
        await chosen.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(requests).ConfigureAwait(false);
        int best = received.Index().MinBy(static one => RankOf(one.Item)).Index;
        return new(servers[best], received[best]!, [.. servers.Take(received.Length).Where((_, i) => received[i] is null)]);

        async Task AskAsync(int index)
        {
            TimeSpan left = index == 0 ? timeout : RetryPolicy.Max(attemptDelay, timeout - time.GetElapsedTime(startedAt));
            try
            {
                responses[index] = await servers[index]
                    .ExchangeAsync(HttpMethod.Get, LeaderPath, null, left, chosen.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // Another address has been chosen.
            }
        }

        async Task WaitAsync(Task end, Func<ApiResponse?, bool> isEnough)
        {
            // The list is made before the check, so that a response between the two ends the wait.
            Task[] pending = [end, .. requests.Where(static request => !request.IsCompleted)];
            while (!end.IsCompleted && !responses.Any(isEnough))
            {
                await Task.WhenAny(pending).ConfigureAwait(false);
                pending = [end, .. requests.Where(static request => !request.IsCompleted)];
            }

            cancellation.ThrowIfCancellationRequested();
        }
    }

    private static bool KnowsLeader(ApiResponse? response) => response is { HasResult: true, Json.Text.Length: > 0 };

    // A timeout comes before other failures, so that the caller knows that the time is up.
    private static int RankOf(ApiResponse? response) => response switch
    {
        _ when KnowsLeader(response) => 0,
        { HasResult: true } => 1,
        { IsTransient: false } => 2,
        { IsTimeout: true } => 3,
        { Status: > 0 } => 4,
        not null => 5,
        _ => 6,
    };
}
