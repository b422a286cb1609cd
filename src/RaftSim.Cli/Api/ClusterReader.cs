using RaftSim.Client;

namespace RaftSim.Cli.Api;

/// <summary>Reads the state of a running cluster from one of its servers.</summary>
internal static class ClusterReader
{
    /// <summary>The path at which a server describes itself.</summary>
    public const string SelfPath = "/v1/agent/self";

    /// <summary>The path of the Raft addresses in a server's own configuration.</summary>
    public const string PeersPath = "/v1/status/peers?stale";

    private const string ErrorPrefix = "Error reading the cluster: ";

    // 10 s in total: a new Nomad leader needs 3 to 4 s.
    private const int AttemptsMax = 20;

    private static readonly TimeSpan _emptyReportDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Reads whatever the server returns in time. Throws <see cref="UsageException"/> only if it does not respond at all.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="timeout">The timeout for the first request, and again for the others, which run concurrently.</param>
    /// <param name="errorPrefix">The prefix of error messages.</param>
    /// <param name="cancellation">Cancels the requests.</param>
    public static async Task<ClusterResponses> ReadAvailableAsync(
        OperatorClient client, CommandTimeout timeout, string errorPrefix, CancellationToken cancellation)
    {
        ApiResponse first = await timeout.ShowWaitAsync(
            CommandTimeout.AddressesOf(client.Servers), () => client.Servers.AskForLeaderAsync(timeout.Value, cancellation));
        string knownLeader = first.TryRead(static address => address.Text) ?? throw ToException(first, errorPrefix);
        return await timeout.ShowWaitAsync(
            knownLeader.Length > 0 ? $"{client.Address} and its leader" : client.Address,
            () => ReadConcurrentlyAsync(client.Servers.Current, knownLeader, timeout.Value, errorPrefix, cancellation));
    }

    /// <summary>
    /// Probes the followers' liveness, which can take seconds, and reads the servers, members and settings. Throws if one of
    /// these three is unavailable. A cluster without a leader can be read, too.
    /// </summary>
    public static async Task<ClusterResponses> ProbeAsync(OperatorClient client, CancellationToken cancellation)
    {
        (ApiResponse raft, ApiResponse? report, LivenessProbe liveness) = await ObserveAsync(client, cancellation);
        bool isStale = raft.Status is 500;
        string query = isStale ? "?stale" : "";
        ClusterHealth? health = report?.TryRead(ClusterHealth.Read);
        if (isStale)
        {
            raft = await GetAsync(RaftConfiguration.Path + query);
        }

        ApiResponse self = await GetAsync(SelfPath);
        return new()
        {
            // The health report lists the servers for a token that may not read the configuration.
            Raft = raft.Status is 403 && health?.Servers is [_, ..] ? null : RaftConfiguration.Read(Require(raft)),
            Members = AgentMembers.Read(Require(await GetAsync(AgentMembers.Path))),
            RawSettings = Require(await GetAsync(AutopilotConfiguration.Path + query)),
            Health = health,
            Liveness = liveness,
            Date = report?.Headers?.Date,
            Self = self.TryRead(static json => json) ?? JsonFields.None,
            SelfStatus = self.Status,
            IsStale = isStale,
        };

        Task<ApiResponse> GetAsync(string path) => client.GetAsync(path, ErrorPrefix, cancellation);

        JsonFields Require(ApiResponse response)
        {
            string token = isStale ? "a management token, as there is no leader" : "a token that reads operator and node";
            return response.HasResult
                ? response.Json
                : throw UsageException.Verbatim(
                    ErrorPrefix + response.ErrorMessage + (response.Status is 403 ? $"; --token must give {token}" : ""));
        }
    }

    private static UsageException ToException(ApiResponse failure, string errorPrefix) =>
        UsageException.Verbatim(errorPrefix + failure.Problem + (failure.IsTimeout ? CommandTimeout.Hint : "") + failure.Hint);

    private static async Task<ClusterResponses> ReadConcurrentlyAsync(
        EndpointClient server, string knownLeader, TimeSpan timeout, string errorPrefix, CancellationToken cancellation)
    {
        // Skips requests that need the leader if the server knows none, because they would block for seconds.
        bool knowsLeader = knownLeader.Length > 0;
        Task<ApiResponse> leader = GetAsync("/v1/status/leader", knowsLeader);
        Task<ApiResponse> health = GetAsync(ClusterHealth.Path, knowsLeader);
        Task<ApiResponse> explanation = GetAsync("/v1/operator/autopilot/explain", knowsLeader);
        Task<ApiResponse> settings = GetAsync(AutopilotConfiguration.Path + "?stale", knowsLeader);
        Task<ApiResponse> peers = GetAsync(PeersPath);
        Task<ApiResponse> raft = GetAsync(RaftConfiguration.Path + "?stale");
        Task<ApiResponse> members = GetAsync(AgentMembers.Path);
        Task<ApiResponse> self = GetAsync(SelfPath);
        ApiResponse[] all = await Task.WhenAll(leader, health, explanation, settings, peers, raft, members, self);

        // A server that has stopped responding says nothing about its leader.
        if (Array.TrueForAll(all, static response => response.Status <= ApiResponse.NoResponse))
        {
            throw ToException(await peers, errorPrefix);
        }

        string confirmed = (await leader).TryRead(static address => address.Text) ?? "";
        bool hasLeader = confirmed.Length > 0;

        // Only the member list shows that a healthy sole voter is outside its cluster.
        bool isAlone = (await health).TryRead(ClusterHealth.Read)?.Servers.Count(static one => one.Peer.IsVoter) == 1;
        (Task<ApiResponse> primary, string needed) = hasLeader && !isAlone ? (health, "operator:read") : (members, "node:read");
        return new()
        {
            KnownLeader = knownLeader,
            Leader = confirmed,
            Peers = (await peers).TryRead(static addresses => addresses.Strings),
            Raft = (await raft).TryRead(RaftConfiguration.Read) is { Servers.Count: > 0 } configuration ? configuration : null,
            Members = (await members).TryRead(AgentMembers.Read),
            NoLeaderCause = Server.ErrorPrefix.CausesOf((await members).Body),
            Settings = (await settings).TryRead(AutopilotConfiguration.Read),
            Health = hasLeader ? (await health).TryRead(ClusterHealth.Read) : null,
            Explanation = (await explanation).TryRead(static json => json),
            Self = (await self).TryRead(static json => json) ?? JsonFields.None,
            MissingPermission = (await primary).Status == 403 ? needed : null,

            // The member list itself needs no leader.
            IsTokenUnchecked = (await members).Status == 500,
            TimeoutProblem = Array.Find(all, static response => response.IsTimeout)?.Problem,
        };

        async Task<ApiResponse> GetAsync(string path, bool enabled = true) => enabled
            ? await server.ExchangeAsync(HttpMethod.Get, path, null, timeout, cancellation)
            : new(ApiResponse.NotSent, "");
    }

    // A new leader's report is empty for its first seconds, and the liveness probe is valid only if the leader does not change.
    private static async Task<(ApiResponse Raft, ApiResponse? Report, LivenessProbe Liveness)> ObserveAsync(
        OperatorClient client, CancellationToken cancellation)
    {
        ApiResponse raft = await GetAsync(RaftConfiguration.Path);
        for (int attempt = 0; raft.Status is not 500; attempt++)
        {
            ClusterHealth? first = await HealthAfterAsync(attempt == 0 ? TimeSpan.Zero : _emptyReportDelay);
            if (first is not { Servers.Count: 0 })
            {
                LivenessProbe liveness = await LivenessProbe.RunAsync(HealthAfterAsync);
                raft = await GetAsync(RaftConfiguration.Path);
                if (raft.Status is 500)
                {
                    break;
                }

                ApiResponse report = await GetAsync(ClusterHealth.Path);
                if (string.Equals(LeaderOf(report.TryRead(ClusterHealth.Read)), LeaderOf(first), StringComparison.Ordinal))
                {
                    return (raft, report, liveness);
                }
            }

            if (attempt == AttemptsMax)
            {
                throw new UsageException($"{client.Address}: the leader is new and has not checked the servers yet, so it is not "
                    + "known which are down; try again in a few seconds");
            }
        }

        return (raft, null, LivenessProbe.None);

        Task<ApiResponse> GetAsync(string path) => client.GetAsync(path, ErrorPrefix, cancellation);

        async Task<ClusterHealth?> HealthAfterAsync(TimeSpan delay)
        {
            await Task.Delay(delay, client.Servers.Options.Time, cancellation);
            return (await GetAsync(ClusterHealth.Path)).TryRead(ClusterHealth.Read);
        }

        static string? LeaderOf(ClusterHealth? health) =>
            health?.Servers.Where(static one => one.Peer.IsLeader).Select(static one => one.Peer.Id).FirstOrDefault("");
    }
}
