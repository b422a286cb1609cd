using RaftSim.Cli.Api;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.Status;

/// <summary>One server's responses about its cluster. A part is null if its request was denied, failed or timed out.</summary>
internal sealed record StatusResponses
{
    /// <summary>The prefix for error messages.</summary>
    public const string ErrorPrefix = "Error reading the status: ";

    /// <summary>The Raft address of the leader according to the queried server's local state; empty for none.</summary>
    public string KnownLeader { get; init; } = "";

    /// <summary>The Raft address of the leader; empty if no leader responded.</summary>
    public string Leader { get; init; } = "";

    /// <summary>The Raft addresses in the configuration. Reading them needs no token.</summary>
    public IReadOnlyList<string>? Peers { get; init; }

    /// <summary>The queried server's copy of the Raft configuration.</summary>
    public RaftConfiguration? Raft { get; init; }

    /// <summary>The members that the queried server knows.</summary>
    public MemberList? Members { get; init; }

    /// <summary>The autopilot settings.</summary>
    public AutopilotConfiguration? Settings { get; init; }

    /// <summary>The leader's health report.</summary>
    public ClusterHealth? Health { get; init; }

    /// <summary>Autopilot's explanation, which Nomad does not have.</summary>
    public JsonFields? Explanation { get; init; }

    /// <summary>The consensus engine of the queried server, which Nomad does not report.</summary>
    public string? Engine { get; init; }

    /// <summary>The permission that the token lacks for the most useful request; null if it was not denied.</summary>
    public string? MissingPermission { get; init; }

    /// <summary>Queries a server. Throws <see cref="UsageException"/> if it does not respond at all.</summary>
    /// <param name="client">The client.</param>
    /// <param name="timeout">The timeout for the first request, and again for the others, which run concurrently.</param>
    /// <param name="cancellation">Cancels the requests.</param>
    public static async Task<StatusResponses> FetchAsync(OperatorClient client, TimeSpan timeout, CancellationToken cancellation)
    {
        await client.ChooseServerAsync(timeout, cancellation);
        EndpointClient server = client.Servers.Current;
        ApiResponse first = await GetAsync("/v1/status/leader?stale");
        if (first.Body.TrimStart() is not ['"', ..] || first.TryRead(static address => address.Text) is not { } knownLeader)
        {
            throw UsageException.Verbatim(
                ErrorPrefix
                    + (first.Status == 200 ? $"{client.Address} did not respond like a RaftSim server" : first.ErrorMessage));
        }

        // Skips requests that need the leader if the server knows none, because they would block for seconds.
        bool knowsLeader = knownLeader.Length > 0;
        Task<ApiResponse> leader = GetAsync("/v1/status/leader", knowsLeader);
        Task<ApiResponse> health = GetAsync(ClusterHealth.Path, knowsLeader);
        Task<ApiResponse> explanation = GetAsync("/v1/operator/autopilot/explain", knowsLeader);
        Task<ApiResponse> settings = GetAsync(AutopilotConfiguration.Path + "?stale", knowsLeader);
        Task<ApiResponse> peers = GetAsync("/v1/status/peers?stale");
        Task<ApiResponse> raft = GetAsync(RaftConfiguration.Path + "?stale");
        Task<ApiResponse> members = GetAsync(MemberList.Path);
        Task<ApiResponse> self = GetAsync("/v1/agent/self");
        await Task.WhenAll(leader, health, explanation, settings, peers, raft, members, self);
        string confirmed = (await leader).TryRead(static address => address.Text) ?? "";
        (ApiResponse primary, string needed) =
            confirmed.Length > 0 ? (await health, "operator:read") : (await members, "node:read");
        return new()
        {
            KnownLeader = knownLeader,
            Leader = confirmed,
            Peers = (await peers).TryRead(static addresses => addresses.Strings),
            Raft = (await raft).TryRead(RaftConfiguration.Read),
            Members = (await members).TryRead(MemberList.Read),
            Settings = (await settings).TryRead(AutopilotConfiguration.Read),
            Health = confirmed.Length > 0 ? (await health).TryRead(ClusterHealth.Read) : null,
            Explanation = (await explanation).TryRead(JsonFields.RequireObject),
            Engine = (await self).TryRead(static agent => agent["config"]["RaftSim"][nameof(Engine)].Text) is [_, ..] engine
                ? engine
                : null,
            MissingPermission = primary.Status == 403 ? needed : null,
        };

        async Task<ApiResponse> GetAsync(string path, bool enabled = true) =>
            enabled ? await server.ExchangeAsync(HttpMethod.Get, path, null, timeout, cancellation) : new(
                ApiResponse.NotSent, "");
    }
}
