using RaftSim.Cli.Api;
using RaftSim.Client;
using RaftSim.Server;

namespace RaftSim.Cli.Commands.Restart;

/// <summary>
/// The requests that a rolling restart sends to one HTTP address. They report each failure as a
/// <see cref="UsageException"/>, and a timeout as one with an inner <see cref="TimeoutException"/>.
/// </summary>
/// <param name="client">The client for the address.</param>
/// <param name="plaintext">A fallback client without TLS, if the server may not have TLS yet.</param>
/// <param name="timeout">The timeout of each request.</param>
internal sealed class ServerApi(OperatorClient client, EndpointClient? plaintext, CommandTimeout timeout)
{
    /// <summary>The server's HTTP URL.</summary>
    public string Address => client.Address;

    /// <summary>The client for that URL.</summary>
    public OperatorClient Client => client;

    /// <summary>Returns the exception for a request that has timed out.</summary>
    public static UsageException TimedOut(ApiResponse response) =>
        new(response.Problem + CommandTimeout.Hint, new TimeoutException(response.Problem));

    /// <summary>Drops the connections. After a reboot or a change of address, a request on them might never fail.</summary>
    public void Reconnect()
    {
        client.Servers.Current.Reconnect();
        plaintext?.Reconnect();
    }

    /// <summary>Queries <c>/v1/agent/self</c>.</summary>
    public Task<AgentInfo> SelfAsync(CancellationToken cancellation) =>
        ReadAsync(ClusterReader.SelfPath, AgentInfo.Read, cancellation);

    /// <summary>Returns the Raft configuration and the health, as the leader knows them.</summary>
    public async Task<ClusterObservation> ObserveAsync(CancellationToken cancellation)
    {
        RaftConfiguration raft = await ReadAsync(RaftConfiguration.Path, RaftConfiguration.Read, cancellation);
        ClusterHealth health = await ReadAsync(ClusterHealth.Path, ClusterHealth.Read, cancellation);
        return new(new ClusterResponses { Raft = raft, Health = health });
    }

    /// <summary>Returns the Raft addresses of the server's cluster. This needs no token.</summary>
    public Task<string[]> PeersAsync(CancellationToken cancellation) =>
        ReadAsync(ClusterReader.PeersPath, static peers => peers.Strings, cancellation);

    /// <summary>Returns the autopilot settings.</summary>
    public Task<AutopilotConfiguration> SettingsAsync(CancellationToken cancellation) =>
        ReadAsync(AutopilotConfiguration.Path, AutopilotConfiguration.Read, cancellation);

    /// <summary>Returns whether a server may stop.</summary>
    public async Task<StopVerdict> CheckStopAsync(string id, CancellationToken cancellation)
    {
        ApiResponse response = await SendAsync(HttpMethod.Get, SafeToStopEndpoint.PathFor(id), cancellation);
        return SafeToStopEndpoint.Read(response) ?? throw (response is { Status: 404, IsForeign: false }
            ? new UsageException($"{Address} has no safe-to-stop check")
            : ToException(response));
    }

    /// <summary>Transfers leadership to a server. Returns the failure reason, or <see langword="null"/> on success.</summary>
    public async Task<string?> TransferAsync(string id, CancellationToken cancellation)
    {
        string path = "/v1/operator/raft/transfer-leadership?id=" + Uri.EscapeDataString(id);
        ApiResponse response = await SendAsync(HttpMethod.Put, path, cancellation);
        return response.Status is 200 ? null : ToException(response).Message;
    }

    private async Task<T> ReadAsync<T>(string path, Func<JsonFields, T> read, CancellationToken cancellation)
        where T : class
    {
        ApiResponse response = await SendAsync(HttpMethod.Get, path, cancellation);
        try
        {
            return response.TryRead(read) ?? throw ToException(response);
        }
        catch (FormatException e)
        {
            throw new UsageException($"{Address}{path} did not respond like a RaftSim server: {e.Message}", e);
        }
    }

    private async Task<ApiResponse> SendAsync(HttpMethod method, string path, CancellationToken cancellation)
    {
        ApiResponse response = await ExchangeAsync(client.Servers.Current);
        if (response.Status is not ApiResponse.NotSent || plaintext is null)
        {
            return response;
        }

        // A TLS server responds to a plaintext request with 400, which would mask the TLS error.
        ApiResponse fallback = await ExchangeAsync(plaintext);
        return fallback.Status is ApiResponse.NotSent or ApiResponse.NoResponse or 400 ? response : fallback;

        async Task<ApiResponse> ExchangeAsync(EndpointClient server)
        {
            ApiResponse result = await timeout.ShowWaitAsync(
                server.Address.Url, () => server.ExchangeAsync(method, path, null, timeout.Value, cancellation));
            return result.IsTimeout ? throw TimedOut(result) : result;
        }
    }

    // Omits the hint to try another server: a rolling restart needs a response from each one.
    private UsageException ToException(ApiResponse response)
    {
        string problem = response.Problem;
        return new(response.Status switch
        {
            403 => $"{Address}: {problem}; {ApiOptions.TokenOption} must give a management token",
            > 0 => $"{Address}: {problem}",
            _ when plaintext is null && response.IsTlsFailure =>
                $"{problem.TrimEnd('.')}; if the server has no TLS yet, add {RollingRestartCommand.TlsUpgrade}",
            _ => problem,
        });
    }
}
