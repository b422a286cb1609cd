using RaftSim.Cli.Api;
using RaftSim.Client;

namespace RaftSim.Cli.Advisor;

/// <summary>One server's responses to the API queries that describe its cluster.</summary>
internal sealed record ClusterResponses
{
    private const string ErrorPrefix = "Error reading the cluster: ";

    // 10 s in total: a new Nomad leader needs 3 to 4 s.
    private const int AttemptsMax = 20;

    private static readonly TimeSpan _emptyReportDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>The servers of the Raft configuration; if the token may not read that, those of the health report.</summary>
    public required IReadOnlyList<RaftPeer> Servers { get; init; }

    /// <summary>The member list, across all regions.</summary>
    public required IReadOnlyList<ClusterMember> Members { get; init; }

    /// <summary>The autopilot settings.</summary>
    public required JsonFields Settings { get; init; }

    /// <summary>The health report, if there is one.</summary>
    public ClusterHealth? Health { get; init; }

    /// <summary>The followers' liveness, inferred from successive health reports.</summary>
    public required LivenessProbe Liveness { get; init; }

    /// <summary>The time of the health report, by the clock of the queried server.</summary>
    public DateTimeOffset? Date { get; init; }

    /// <summary>The queried server's description of itself, which may be missing.</summary>
    public required JsonFields Self { get; init; }

    /// <summary>The HTTP status of the /v1/agent/self response.</summary>
    public int SelfStatus { get; init; }

    /// <summary>Whether no leader responded, so that the data comes from stale reads on the queried server.</summary>
    public bool IsStale { get; init; }

    /// <summary>Sends the queries. A cluster without a leader can be read, too.</summary>
    public static async Task<ClusterResponses> FetchAsync(OperatorClient client, CancellationToken cancellation)
    {
        await client.ChooseServerAsync(cancellation);
        (ApiResponse raft, ApiResponse? report, LivenessProbe liveness) = await ObserveAsync(client, cancellation);
        bool isStale = raft.Status is 500;
        string query = isStale ? "?stale" : "";
        ClusterHealth? health = report?.TryRead(ClusterHealth.Read);
        raft = isStale ? await GetAsync(RaftConfiguration.Path + query) : raft;
        ApiResponse self = await GetAsync("/v1/agent/self");
        return new()
        {
            Servers = raft.Status is 403 && health?.Servers is [_, ..] reported
                ? [.. reported.Select(static one => one.Peer)]
                : RaftConfiguration.Read(Require(raft)).Servers,
            Members = MemberList.Read(Require(await GetAsync(MemberList.Path))).Members,
            Settings = JsonFields.RequireObject(Require(await GetAsync(AutopilotConfiguration.Path + query))),
            Health = health,
            Liveness = liveness,
            Date = report?.Headers?.Date,
            Self = self.TryRead(JsonFields.RequireObject) ?? JsonFields.None,
            SelfStatus = self.Status,
            IsStale = isStale,
        };

        Task<ApiResponse> GetAsync(string path) => client.GetAsync(path, ErrorPrefix, cancellation);

        JsonFields Require(ApiResponse response)
        {
            string token = isStale ? "a management token, as there is no leader" : "a token that reads operator and node";
            return response.HasResult
                ? JsonFields.Parse(response.Body)
                : throw UsageException.Verbatim(
                    ErrorPrefix + response.ErrorMessage + (response.Status is 403 ? $"; --token must give {token}" : ""));
        }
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
                ApiResponse? report = raft.Status is 500 ? null : await GetAsync(ClusterHealth.Path);
                if (report is null
                    || string.Equals(LeaderOf(report.TryRead(ClusterHealth.Read)), LeaderOf(first), StringComparison.Ordinal))
                {
                    return (raft, report, report is null ? LivenessProbe.None : liveness);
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
            health is null ? null : health.Servers.FirstOrDefault(static one => one.Peer.IsLeader)?.Peer.Id ?? "";
    }
}
