using System.Globalization;
using System.Net;
using RaftSim.Autopilot;
using RaftSim.Cli.Api;
using RaftSim.Client;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Interprets a running cluster's API responses: its product, servers and settings.</summary>
internal sealed class ClusterReport
{
    private static readonly string[] _raftSimTimings =
        ["ElectionTimeout", "HeartbeatInterval", "FailureTimeout", "AutopilotStateInterval", "AutopilotReconcileInterval"];

    /// <summary>Parses the responses. Throws <see cref="FormatException"/> if they describe no cluster.</summary>
    public ClusterReport(ClusterResponses responses)
    {
        Responses = responses;
        Servers = WithUsableNames(responses.JoinPeers().Select(server => new ReportedServer(server, responses)));
        Leader = Servers.FirstOrDefault(static server => server is { IsLeader: true, IsVoter: true });
        string agentId = responses.Self["member"]["Tags"]["id"].Text;
        QueriedServer = Servers.FirstOrDefault(server => server.Id.Equals(agentId, StringComparison.Ordinal));
        CommonVersion = Servers.Where(static server => server.Version.Length > 0)
            .GroupBy(static server => server.Version, StringComparer.Ordinal)
            .MaxBy(static group => group.Count())?.Key ?? "";

        // Only the leader runs autopilot, so its edition decides.
        bool isEnterprise = Leader?.IsEnterprise ?? Servers.All(static server => server.IsEnterprise || server.Version is "");
        bool isNomad = !AgentConfig["RaftSim"].Exists && (AgentConfig["Server"].Exists || Servers.Any(IsNomadServer));
        Product edition = isEnterprise ? Product.NomadEnterprise : Product.Nomad;
        Product = isNomad ? edition : Product.RaftSim;
        Timing = string.Join(' ', ReadTiming());
        Autopilot = ReadAutopilot(responses.RawSettings);
    }

    /// <summary>The raw API responses.</summary>
    public ClusterResponses Responses { get; }

    /// <summary>The product that the leader runs.</summary>
    public Product Product { get; }

    /// <summary>The servers of the Raft configuration, in the order of their names.</summary>
    public IReadOnlyList<ReportedServer> Servers { get; }

    /// <summary>The leader; null if there is none.</summary>
    public ReportedServer? Leader { get; }

    /// <summary>The queried server; null if it did not describe itself, or is not one of <see cref="Servers"/>.</summary>
    public ReportedServer? QueriedServer { get; }

    /// <summary>The most common server version; empty if none reports one.</summary>
    public string CommonVersion { get; }

    /// <summary>The queried server's timing, in the syntax of a <c>timing</c> line; empty if it is not known.</summary>
    public string Timing { get; }

    /// <summary>The longest prune delay of any server, which is the one that applies.</summary>
    public Duration PruneDelay =>
        Servers.Max(static server => ServerTraits.ParsePruneDelay(server.Tag(ServerTraits.PruneDelayTag))) ?? Duration.Zero;

    /// <summary>The autopilot settings.</summary>
    public AutopilotConfig Autopilot { get; }

    /// <summary>The engine of a RaftSim server; empty if it is not known.</summary>
    public string Engine => AgentConfig["RaftSim"]["Engine"].Text;

    /// <summary>Whether the queried server's autopilot only checks health.</summary>
    public bool IsReconciliationDisabled => AgentConfig["RaftSim"]["AutopilotReconciliation"].Text is "false";

    /// <summary>The region of the servers; empty if it is not known.</summary>
    public string Region =>
        Servers.Select(static server => server.Tag("region")).FirstOrDefault(static region => region.Length > 0, "");

    /// <summary>The members of this region that are not in the Raft configuration.</summary>
    public IEnumerable<ClusterMember> NonRaftMembers => Responses.AllMembers.Where(member =>
        member.Tag("region").Equals(Region, StringComparison.Ordinal)
            && !Servers.Any(server => server.Member == member));

    /// <summary>The entries of the queried server's <c>retry_join</c>, each with its token in the scenario language.</summary>
    public IReadOnlyList<(string Address, string Word)> RetryJoin =>
        [.. JoinSettings["RetryJoin"].Strings.Select(address => (address, TokenOf(address)))];

    // Older configurations have the list outside the block server_join.
    private JsonFields JoinSettings
    {
        get
        {
            JsonFields block = AgentConfig["Server"]["ServerJoin"];
            return block["RetryJoin"].Items is [_, ..] ? block : AgentConfig["Server"];
        }
    }

    // A Nomad client, or a server of another region, has settings that do not apply to these servers.
    private JsonFields AgentConfig => QueriedServer is null ? JsonFields.None : Responses.Self["config"];

    /// <summary>Whether a server will never vote. Nomad's community edition ignores the non-voter tag.</summary>
    public bool IsReplica(ReportedServer server) =>
        server is { IsMarkedReplica: true, IsVoter: false } && Product != Product.Nomad;

    // Nomad members have a separate gossip port; RaftSim members have only the Raft port.
    private static bool IsNomadServer(ReportedServer server) => server.IsEnterprise || server.Tag("revision").Length > 0
        || (server.Member is { } member && !member.Port.Equals(server.Tag("port"), StringComparison.Ordinal));

    private IEnumerable<string> ReadTiming()
    {
        if (AgentConfig["RaftSim"] is { Exists: true } raftSimConfig)
        {
            return _raftSimTimings.Select(name => $"{name}={raftSimConfig[name].Text}");
        }

        // Nomad reports null for a multiplier that is not set.
        ulong multiplier = Math.Max(1, AgentConfig["Server"]["RaftMultiplier"].Number);
        string leaveOnTerminate = AgentConfig["LeaveOnTerm"].Bool ? "true" : "false";
        return AgentConfig["Server"].Exists
            ? [$"raft_multiplier={multiplier}", $"leave_on_terminate={leaveOnTerminate}", .. JoinTiming()]
            : [];
    }

    private string[] JoinTiming()
    {
        Duration interval = new((long)Math.Min(JoinSettings["RetryInterval"].Number, (ulong)Duration.Seconds(3600).Nanos));
        string retryJoin = $"retry_join={string.Join(',', RetryJoin.Select(static entry => entry.Word))}";
        string[] timing = interval >= Duration.Milliseconds(1) ? [retryJoin, $"retry_interval={interval}"] : [retryJoin];
        return RetryJoin.Count == 0 ? [] : timing;
    }

    // The default port of gossip may be left out. An IP address without a server may belong to a decommissioned machine.
    private string TokenOf(string address)
    {
        string?[] forms = [address, $"{address}:4648"];
        ReportedServer? owner = Servers.FirstOrDefault(one => forms.Contains(one.Member?.JoinAddress, StringComparer.Ordinal));
        return owner?.Name ?? (IPEndPoint.TryParse(address, out _) ? ScenarioTiming.SilentAddress : HostToken(address));
    }

    private string HostToken(string address) => Servers
        .FirstOrDefault(server => address.Split('.', ':')[0].Equals(server.RealName, StringComparison.OrdinalIgnoreCase))?.Name
        ?? ScenarioTiming.AutoJoin;

    private static AutopilotConfig ReadAutopilot(JsonFields settings)
    {
        AutopilotConfig config = AutopilotConfig.Default;
        foreach (string name in AutopilotConfigCommands.Options.Select(static option => option.Name))
        {
            if (settings[name].Exists && ScenarioSettings.TryRead($"{name}={settings[name].Text}", ref config) is { } problem)
            {
                throw new FormatException(problem.Rule);
            }
        }

        return config;
    }

    private static ReportedServer[] WithUsableNames(IEnumerable<ReportedServer> reported)
    {
        // n2 comes before n10. Of two servers with one name, the one that is up keeps it.
        ReportedServer[] servers =
        [
            .. reported.OrderBy(static server => server.RealName.TrimEnd("0123456789".ToCharArray()), StringComparer.Ordinal)
                .ThenBy(static server => server.RealName.Length).ThenBy(static server => server.RealName, StringComparer.Ordinal)
                .ThenBy(static server => server.IsDown),
        ];
        HashSet<string> taken = new(StringComparer.OrdinalIgnoreCase);
        servers = [.. servers.Select(server => server with { Name = ClaimName(server.RealName, taken) })];
        taken.UnionWith(servers.Select(static server => server.Zone).Where(static zone => Decision.TryParseServer(zone, out _)));
        Dictionary<string, string> zones = servers.Select(static server => server.Zone).Distinct(StringComparer.Ordinal)
            .ToDictionary(static zone => zone, zone => zone.Length == 0 ? "" : ClaimName(zone, taken), StringComparer.Ordinal);
        return [.. servers.Select(server => server with { Zone = zones[server.Zone] })];
    }

    // Reserves and returns the closest name that is a single scenario token, is not a keyword and is not taken.
    private static string ClaimName(string wanted, HashSet<string> taken)
    {
        string word = string.Concat(wanted.Select(static character =>
            char.IsLetterOrDigit(character) || "_.:/@+".Contains(character, StringComparison.Ordinal) ? character : '-'));
        string name = word;
        for (int number = 2; IsKeyword(name.ToLowerInvariant()) || taken.Contains(name); number++)
        {
            name = string.Create(CultureInfo.InvariantCulture, $"{word}-{number}");
        }

        taken.Add(name);
        return name;

        static bool IsKeyword(string name) => ServerResolver.IsReserved(name) || name is "newer";
    }
}
