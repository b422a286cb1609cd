using RaftSim.Cli.Api;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.Status;

/// <summary>One server's responses about its cluster. A part is null if its request was denied, failed or timed out.</summary>
internal sealed record StatusAnswers
{
    /// <summary>The prefix for error messages.</summary>
    public const string Failure = "Error reading the status: ";

    /// <summary>The Raft address of the leader according to the queried server's local state; empty for none.</summary>
    public string Followed { get; init; } = "";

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
    public string? MissingRight { get; init; }

    /// <summary>Queries a server. Throws <see cref="UsageException"/> if it does not respond at all.</summary>
    /// <param name="client">The client.</param>
    /// <param name="timeout">The timeout for the first request, and again for the others, which run concurrently.</param>
    /// <param name="cancellation">Cancels the requests.</param>
    public static async Task<StatusAnswers> AskAsync(OperatorClient client, TimeSpan timeout, CancellationToken cancellation)
    {
        await client.ChooseServerAsync(timeout, cancellation);
        ApiLink server = client.Servers.Current;
        ApiReply first = await GetAsync("/v1/status/leader?stale");
        if (first.Body.TrimStart() is not ['"', ..] || first.TryRead(static address => address.Text) is not { } followed)
        {
            throw UsageException.Whole(
                Failure + (first.Status == 200 ? $"{client.Address} did not respond like a RaftSim server" : first.Problem));
        }

        // Skips requests that need the leader if the server knows none, because they would block for seconds.
        bool follows = followed.Length > 0;
        Task<ApiReply> leader = GetAsync("/v1/status/leader", follows);
        Task<ApiReply> health = GetAsync(ClusterHealth.Path, follows);
        Task<ApiReply> explanation = GetAsync("/v1/operator/autopilot/explain", follows);
        Task<ApiReply> settings = GetAsync(AutopilotConfiguration.Path + "?stale", follows);
        Task<ApiReply> peers = GetAsync("/v1/status/peers?stale");
        Task<ApiReply> raft = GetAsync(RaftConfiguration.Path + "?stale");
        Task<ApiReply> members = GetAsync(MemberList.Path);
        Task<ApiReply> self = GetAsync("/v1/agent/self");
        await Task.WhenAll(leader, health, explanation, settings, peers, raft, members, self);
        string confirmed = (await leader).TryRead(static address => address.Text) ?? "";
        (ApiReply best, string right) = confirmed.Length > 0 ? (await health, "operator:read") : (await members, "node:read");
        return new()
        {
            Followed = followed,
            Leader = confirmed,
            Peers = (await peers).TryRead(static addresses => addresses.Texts),
            Raft = (await raft).TryRead(RaftConfiguration.Read),
            Members = (await members).TryRead(MemberList.Read),
            Settings = (await settings).TryRead(AutopilotConfiguration.Read),
            Health = confirmed.Length > 0 ? (await health).TryRead(ClusterHealth.Read) : null,
            Explanation = (await explanation).TryRead(JsonFields.Whole),
            Engine = (await self).TryRead(static agent => agent["config"]["RaftSim"][nameof(Engine)].Text) is [_, ..] engine
                ? engine
                : null,
            MissingRight = best.Status == 403 ? right : null,
        };

        async Task<ApiReply> GetAsync(string path, bool isAsked = true) =>
            isAsked ? await server.ExchangeAsync(HttpMethod.Get, path, null, timeout, cancellation) : new(ApiReply.NotSent, "");
    }
}
