using System.Runtime.CompilerServices;

namespace RaftSim.Client;

/// <summary>The client for the variables API. Every failure throws a <see cref="ClusterException"/>.</summary>
internal sealed class VarClient(ServerPool servers)
{
    public const int Conflict = 409;

    /// <summary>
    /// The wait time of a blocking query. It is short, because a server that fails silently is only detected after it.
    /// </summary>
    public static TimeSpan Wait => TimeSpan.FromSeconds(10);

    public ServerPool Servers => servers;

    public BlockingQueries BlockingQueries { get; } = new(servers);

    /// <summary>Returns the error for a response that the caller did not expect.</summary>
    public static ClusterException FailureOf(ApiReply reply) => Checked(reply).ToException();

    /// <summary>Returns the variable in the response to a read, or <see langword="null"/> if there is no such variable.</summary>
    public static VarData? Found(ApiReply reply) =>
        reply.Status is 404 && reply.Says("variable not found") ? null : Checked(reply).Read(VarData.Read);

    /// <summary>Returns the variable that a write conflicted with. Its index is 0 if it is locked or missing.</summary>
    public static VarData Met(ApiReply conflict) => (conflict with { Status = 200 }).Read(VarData.Read);

    /// <summary>Returns the variables of a page.</summary>
    public static VarData[] Listed(ApiReply page) => Checked(page).Read(static list => list.List("variables", VarData.Read));

    /// <summary>Sends a request about a variable.</summary>
    public Task<ApiReply> SendAsync(
        HttpMethod method, string path, string query, VarData? body, Retries retries, CancellationToken cancellation) =>
        servers.SendAsync(method, "/v1/var/" + VarData.CleanPath(path) + query, body?.ToJson(), retries, cancellation);

    public async Task<VarData?> GetAsync(string path, CancellationToken cancellation) =>
        Found(await SendAsync(HttpMethod.Get, path, "", null, servers.Usual, cancellation).ConfigureAwait(false));

    public Task<ApiReply> PageAsync(string prefix, ulong size, string token, CancellationToken cancellation) => servers.SendAsync(
        HttpMethod.Get,
        $"/v1/vars?prefix={Uri.EscapeDataString(prefix)}&per_page={size}&next_token={Uri.EscapeDataString(token)}",
        null, servers.Usual, cancellation);

    public async Task<VarData> PutAsync(VarData wanted, ulong? index, CancellationToken cancellation)
    {
        ApiReply reply = await SendAsync(HttpMethod.Put, wanted.Path!, Cas(index), wanted, servers.Usual, cancellation)
            .ConfigureAwait(false);
        return reply.Status is Conflict ? throw Refusal(reply, index) : Checked(reply).Read(VarData.Read);
    }

    public async Task DeleteAsync(string path, ulong? index, CancellationToken cancellation)
    {
        ApiReply reply = await SendAsync(HttpMethod.Delete, path, Cas(index), null, servers.Usual, cancellation)
            .ConfigureAwait(false);
        if (reply.Status is not (200 or 204 or Conflict))
        {
            throw FailureOf(reply);
        }

        // A retried delete conflicts with its own first attempt, if that was applied.
        if (reply.Status is Conflict && !(reply.IsInDoubt && await IsMissingAsync(path, cancellation).ConfigureAwait(false)))
        {
            throw Refusal(reply, index);
        }
    }

    /// <summary>Whether a read shows that a variable does not exist.</summary>
    public async Task<bool> IsMissingAsync(string path, CancellationToken cancellation) =>
        await SendAsync(HttpMethod.Get, path, "", null, servers.Usual, cancellation).ConfigureAwait(false) is { Status: 404 };

    /// <summary>Yields the variable immediately, after each change, and whenever a blocking query times out.</summary>
    public async IAsyncEnumerable<VarData?> FollowAsync(string path, [EnumeratorCancellation] CancellationToken cancellation)
    {
        Retries retries = servers.Usual with { Total = TimeSpan.MaxValue };
        path = VarData.CleanPath(path);
        for (ApiReply? reply = null; ;)
        {
            Task<ApiReply?> change = reply is null
                ? Task.FromResult<ApiReply?>(null)
                : BlockingQueries.WaitSharedAsync(path, reply.Index, cancellation);
            reply = await ReadAfterAsync(path, change, reply is not null, () => retries, cancellation).ConfigureAwait(false);
            yield return Found(reply);
        }
    }

    /// <summary>Returns the response to a blocking query, or else reads the variable, and logs an outage meanwhile.</summary>
    /// <param name="path">The variable.</param>
    /// <param name="change">The blocking query.</param>
    /// <param name="hasSucceeded">
    /// Whether this read has succeeded before. If so, every server or proxy error is treated as transient.
    /// </param>
    /// <param name="retries">Returns the retry policy of the read, once the blocking query has ended.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public async Task<ApiReply> ReadAfterAsync(
        string path, Task<ApiReply?> change, bool hasSucceeded, Func<Retries> retries, CancellationToken cancellation)
    {
        bool isAway = false;
        if (await change.ConfigureAwait(false) is { } changed)
        {
            return changed;
        }

        Retries logged = retries() with
        {
            When = hasSucceeded ? static reply => reply.IsPassing || reply.Status >= 500 : null,
            Pausing = reply => Report(away: true, $"Waiting for the cluster: {reply.Problem}"),
        };
        ApiReply next = await SendAsync(HttpMethod.Get, path, "", null, logged, cancellation).ConfigureAwait(false);
        Report(away: isAway && next.IsPassing, "Watching again");
        return next;

        void Report(bool away, string line)
        {
            if (away != isAway)
            {
                isAway = away;
                servers.Options.Log?.Invoke(line);
            }
        }
    }

    private static string Cas(ulong? index) => index is null ? "" : $"?cas={index}";

    private static ApiReply Checked(ApiReply reply) => reply is { Status: 404, Body: "" }
        ? reply with { Problem = $"the server at {reply.Address} has no variables: upgrade it" }
        : reply;

    private static ClusterException Refusal(ApiReply reply, ulong? index)
    {
        VarData met = Met(reply);
        string conflict = $"Check-and-Set conflict: variable \"{met.Path}\"";
        string message = (index, met.ModifyIndex) switch
        {
            _ when reply.IsInDoubt => "outcome unknown: an attempt got no response, and the retry hit a conflict",
            (null, _) => $"variable \"{met.Path}\" is locked",
            (_, 0) => $"{conflict} does not exist or is locked, so it does not match the index {index}",
            (0, _) => $"{conflict} exists with the index {met.ModifyIndex}",
            _ => $"{conflict} has the index {met.ModifyIndex}, not {index}",
        };
        return new(reply.IsInDoubt ? ClusterErrorKind.OutcomeUnknown : ClusterErrorKind.Conflict, message) { Met = met };
    }
}
