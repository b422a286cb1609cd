using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using RaftSim.Cli.Api;
using RaftSim.Cli.Commands.WhatIf;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>A server of a <see cref="FakeNomad"/>. By default it is a healthy voter.</summary>
internal sealed record FakeServer(string Name)
{
    public string Id { get; init; } = $"id-{Name}";

    public bool IsVoter { get; init; } = true;

    public bool IsInRaft { get; init; } = true;

    /// <summary>Its status in gossip; null if gossip does not know it.</summary>
    public string? Status { get; init; } = "alive";

    public bool IsHealthy { get; init; } = true;

    public int StableSeconds { get; init; } = 4;

    public int LastTerm { get; init; } = 2;

    public string LastContact { get; init; } = "39.140016ms";

    /// <summary>Whether its stats stay the same between polls, as those of a server that has just died do.</summary>
    public bool IsFrozen { get; init; }

    public string Build { get; init; } = "1.11.3";

    public string Region { get; init; } = "global";

    public string? Zone { get; init; }

    public bool IsReplica { get; init; }
}

/// <summary>Answers the reads of <c>what-if --from</c> as the first of these servers of Nomad 1.11.3 would.</summary>
internal sealed record FakeNomad(params FakeServer[] Servers)
{
    private static readonly DateTimeOffset _now = new(2026, 3, 1, 12, 0, 0, TimeSpan.Zero);

    private int _requests;

    /// <summary>The name of the leader; null for none.</summary>
    public string? Leader { get; init; } = "n2";

    /// <summary>The object <c>config</c> of <c>/v1/agent/self</c>.</summary>
    public string Config { get; init; } = """{"LeaveOnTerm":false,"Server":{"RaftMultiplier":null}}""";

    public string Settings { get; init; } =
        """{"LastContactThreshold":"200ms","CleanupDeadServers":true,"MinQuorum":0,"EnableRedundancyZones":false}""";

    /// <summary>The paths that the token may not read.</summary>
    public string[] Denied { get; init; } = [];

    /// <summary>Whether members are described as RaftSim does, which has no gossip.</summary>
    public bool IsRaftSim { get; init; }

    private bool IsHealthy => Servers.All(static one => one.IsHealthy);

    /// <summary>Three healthy voters, and these servers.</summary>
    public static FakeNomad With(params FakeServer[] more) => new([new("n1"), new("n2"), new("n3"), .. more]);

    /// <summary>Reads the cluster at an address.</summary>
    public static async Task<WhatIfCluster> ReadAsync(string address)
    {
        using OperatorClient client = new(new() { Address = address });
        return await WhatIfCluster.ReadAsync(client, CancellationToken.None);
    }

    /// <summary>Serves the answers on a free port, and reads the cluster there.</summary>
    public async Task<WhatIfCluster> ReadAsync()
    {
        await using WebApplication server = await ServeAsync();
        return await ReadAsync(server.Urls.Single());
    }

    /// <summary>Serves the answers on a free port.</summary>
    public Task<WebApplication> ServeAsync() => TestWeb.ServeAsync(context =>
    {
        _requests++;
        (context.Response.StatusCode, string body) = Answer(context.Request.Path, context.Request.Query.ContainsKey("stale"));
        context.Response.GetTypedHeaders().Date = _now;
        return context.Response.WriteAsync(body);
    });

    private (int Status, string Body) Answer(string path, bool isStale) => path switch
    {
        _ when Denied.Contains(path, StringComparer.Ordinal) => (403, "Permission denied"),
        "/v1/agent/self" => (200, $$"""{"config":{{Config}},"member":{{Member(Servers[0]).ToJsonString()}}}"""),
        "/v1/agent/members" => (200, List("Members", Servers.Where(static one => one.Status is not null).Select(Member))),
        _ when Leader is null && (!isStale || path.EndsWith("health", StringComparison.Ordinal)) => (500, "No cluster leader"),
        "/v1/operator/autopilot/configuration" => (200, Settings),
        "/v1/operator/raft/configuration" => (200, List("Servers", Servers.Where(static one => one.IsInRaft).Select(Peer))),
        _ => (IsHealthy ? 200 : 429, new JsonObject
        {
            ["Healthy"] = IsHealthy,
            [nameof(Servers)] = new JsonArray([.. Servers.Where(static one => one.IsInRaft).Select(Health)]),
        }.ToJsonString()),
    };

    private static string List(string name, IEnumerable<JsonNode> items) =>
        new JsonObject { [name] = new JsonArray([.. items]) }.ToJsonString();

    private JsonObject Peer(FakeServer server) => new()
    {
        ["ID"] = server.Id,
        ["Node"] = $"{server.Name}.{server.Region}",
        [nameof(Leader)] = string.Equals(server.Name, Leader, StringComparison.Ordinal),
        ["Voter"] = server.IsVoter,
    };

    private JsonObject Health(FakeServer server)
    {
        JsonObject health = Peer(server);
        health.Remove("Node");
        health["Name"] = $"{server.Name}.{server.Region}";
        health["SerfStatus"] = server.Status ?? "left";
        health["Healthy"] = server.IsHealthy;
        health["LastTerm"] = server.LastTerm;
        health["LastIndex"] = server.IsFrozen ? 0 : _requests;
        health["LastContact"] = server.LastContact;
        health["StableSince"] = _now.AddSeconds(-server.StableSeconds);
        return health;
    }

    private JsonObject Member(FakeServer server) => new()
    {
        ["Name"] = $"{server.Name}.{server.Region}",
        ["Port"] = IsRaftSim ? 4647 : 4648,
        ["Status"] = server.Status,
        ["Tags"] = new JsonObject
        {
            ["id"] = server.Id,
            ["port"] = "4647",
            ["build"] = server.Build,
            ["region"] = server.Region,
            ["ap_zone"] = server.Zone,
            ["nonvoter"] = server.IsReplica ? "1" : null,
        },
    };
}
