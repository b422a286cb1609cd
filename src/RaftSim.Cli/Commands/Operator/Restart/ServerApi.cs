using RaftSim.Cli.Api;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.Restart;

/// <summary>
/// The requests that a rolling restart sends to one HTTP address. They work with every release, and report each failure as a
/// <see cref="UsageException"/>.
/// </summary>
/// <param name="client">The client for the address.</param>
/// <param name="plain">A fallback client without TLS, if the server may not have TLS yet.</param>
internal sealed class ServerApi(ApiLink client, ApiLink? plain)
{
    private const string StartMetric = "process_start_time_seconds ";

    // Longer than the server's own timeouts: it reports "no leader" after 4.5 s, and times out a change after 10 s.
    private static readonly TimeSpan _readLimit = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan _changeLimit = TimeSpan.FromSeconds(12);

    /// <summary>The server's HTTP URL.</summary>
    public string Address => client.Address.Url;

    /// <summary>Queries <c>/v1/agent/self</c>.</summary>
    public Task<ServerSelf> SelfAsync(CancellationToken cancellation) => ReadAsync("/v1/agent/self", ServerSelf.Of, cancellation);

    /// <summary>Returns the Raft configuration and the health, as the leader knows them.</summary>
    public async Task<ClusterLook> LookAsync(CancellationToken cancellation)
    {
        RaftConfiguration raft = await ReadAsync(RaftConfiguration.Path, RaftConfiguration.Read, cancellation);
        ClusterHealth health = await ReadAsync(ClusterHealth.Path, ClusterHealth.Read, cancellation);
        return new([.. raft.Servers.OrderBy(static peer => peer.Name, StringComparer.Ordinal)], health);
    }

    /// <summary>Returns the Raft addresses of the server's cluster. This needs no token.</summary>
    public Task<string[]> PeersAsync(CancellationToken cancellation) =>
        ReadAsync("/v1/status/peers?stale", static peers => peers.Texts, cancellation);

    /// <summary>Whether the server's port refuses connections.</summary>
    public async Task<bool> IsDownAsync(CancellationToken cancellation) =>
        (await SendAsync(HttpMethod.Get, "/v1/agent/self", cancellation)).Status is ApiReply.NotSent;

    /// <summary>
    /// Returns an opaque value that changes with each start of the server; <see langword="null"/> if it reports none.
    /// </summary>
    public async Task<string?> StartAsync(CancellationToken cancellation)
    {
        if ((await SelfAsync(cancellation)).StartTime is { } time)
        {
            return time;
        }

        // Earlier releases report only the process start time, and only as a Prometheus metric.
        ApiReply reply = await SendAsync(HttpMethod.Get, "/v1/metrics?format=prometheus", cancellation);
        return reply.Status is 200 or 415
            ? reply.Body.Split('\n').FirstOrDefault(static line => line.StartsWith(StartMetric, StringComparison.Ordinal))
            : throw Failure(reply);
    }

    /// <summary>Transfers leadership to a server. Returns the failure reason, or <see langword="null"/> on success.</summary>
    public async Task<string?> TransferAsync(string id, CancellationToken cancellation)
    {
        string path = "/v1/operator/raft/transfer-leadership?id=" + Uri.EscapeDataString(id);
        ApiReply reply = await SendAsync(HttpMethod.Put, path, cancellation);
        return reply.Status is 200 ? null : Failure(reply).Message;
    }

    private async Task<T> ReadAsync<T>(string path, Func<JsonFields, T> read, CancellationToken cancellation)
        where T : class
    {
        ApiReply reply = await SendAsync(HttpMethod.Get, path, cancellation);
        return reply.TryRead(read)
            ?? throw (reply.IsAnswer ? new($"{Address}{path} did not respond like a RaftSim server") : Failure(reply));
    }

    private async Task<ApiReply> SendAsync(HttpMethod method, string path, CancellationToken cancellation)
    {
        TimeSpan limit = method == HttpMethod.Get ? _readLimit : _changeLimit;
        ApiReply reply = await client.ExchangeAsync(method, path, null, limit, cancellation);

        // A TLS server responds to a plaintext request with 400, which would mask the TLS error.
        return reply.Status is ApiReply.NotSent && plain is not null
            && await plain.ExchangeAsync(method, path, null, limit, cancellation) is { Status: > 0 and not 400 } other
            ? other
            : reply;
    }

    // Strips the hint to try another server: a rolling restart needs a response from each one.
    private UsageException Failure(ApiReply reply)
    {
        string problem = reply.Problem.Split("; to ask another server")[0];
        return new(reply.Status switch
        {
            403 => $"{Address}: {problem}; {ApiOptions.TokenOption} must give a management token",
            > 0 => $"{Address}: {problem}",
            _ when plain is null && problem.Contains("TLS failed", StringComparison.Ordinal) =>
                $"{problem.TrimEnd('.')}; if the server has no TLS yet, add {RollingRestartCommand.TlsUpgrade}",
            _ => problem,
        });
    }
}
