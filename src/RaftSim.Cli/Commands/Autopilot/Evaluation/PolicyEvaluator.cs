using System.Text.Json;
using RaftSim.Autopilot;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>
/// Evaluates the full policy for a cluster: zones, read replicas and versions. An input line is a response of
/// <c>GET …/autopilot/state</c>, from this program or from Consul, with the settings added under <c>config</c>. Health is used as
/// reported.
/// </summary>
internal static class PolicyEvaluator
{
    private static readonly AutopilotPromoter _policy = new();

    private static readonly EnumNames<UpgradeStatus> _statuses = new(
        ("idle", UpgradeStatus.Idle),
        ("await-new-voters", UpgradeStatus.AwaitNewVoters),
        ("promoting", UpgradeStatus.Promoting),
        ("demoting", UpgradeStatus.Demoting),
        ("leader-transfer", UpgradeStatus.LeaderTransfer),
        ("await-new-servers", UpgradeStatus.AwaitNewServers),
        ("await-server-removal", UpgradeStatus.AwaitServerRemoval),
        ("disabled", UpgradeStatus.Disabled));

    /// <summary>
    /// Writes the policy's state, its decisions, its refusals with their reasons, and the calls of one reconcile round and one
    /// dead server cleanup round.
    /// </summary>
    public static string Policy(JsonInput input, Utf8JsonWriter json)
    {
        IReadOnlyList<AutopilotServerState> servers = ServerReader.ById(input["Servers"], Server);
        AutopilotInputs inputs = Inputs(input, servers);
        AutopilotState state = _policy.Extend(inputs, BuildState(inputs, servers));
        PromoterChanges changes = _policy.Decide(inputs, state);
        ReconcilePlan round = AutopilotEngine.Reconcile(inputs, state, _policy);
        ReconcilePlan removals = AutopilotEngine.PruneDeadServers(inputs, state, _policy);

        json.WriteStartObject();
        WriteState(json, state);
        json.WriteIds("promotions", changes.Promotions);
        json.WriteIds("demotions", changes.Demotions);
        json.WriteString("leader", changes.Leader.ToString());
        WriteReasons(json, "reasons", [.. round.Actions, .. removals.Actions], action => (action.Server, action.Reason));
        WriteReasons(json, "refusals", [.. round.Refusals, .. removals.Refusals], refusal => (refusal.Server, refusal.Reason));
        PlannedCalls.Write(json, round, state, input["fails_with"]);
        PlannedCalls.Write(json, removals, state, input["fails_with"], "removals");
        json.WriteEndObject();
        return round.Error;
    }

    private static AutopilotServerState Server(ServerId id, JsonInput server)
    {
        return new()
        {
            Server = new()
            {
                Id = ServerReader.MatchingId(id, server["ID"]),
                Name = server["Name"].AsString(),
                Address = new(server["Address"].AsString()),
                NodeStatus = ServerReader.Statuses.Read(server["NodeStatus"]),
                Version = server["Version"].AsString(),
                Meta = Tags(server),
            },
            State = ServerReader.States.Read(server["Status"]),
            Stats = ServerReader.Stats(server),
            Health = new(server["Healthy"].AsBool(), server["StableSince"].AsTime()),
        };
    }

    // Consul uses different tag names, and reports their values in separate properties.
    private static SortedDictionary<string, string> Tags(JsonInput server)
    {
        SortedDictionary<string, string> tags = new(StringComparer.Ordinal);
        foreach ((string tag, string value) in ServerReader.Tags(server["Meta"]))
        {
            tags.Add(tag, value);
        }

        AddTag(ServerTraits.ZoneTag, server["RedundancyZone"].AsString());
        AddTag(ServerTraits.VersionTag, server["UpgradeVersion"].AsString());
        AddTag(ServerTraits.NonVoterTag, server["ReadReplica"].AsBool() ? "1" : "");
        return tags;

        void AddTag(string tag, string value)
        {
            if (value.Length > 0)
            {
                tags.TryAdd(tag, value);
            }
        }
    }

    // Without "Now", every healthy server counts as stable, as it does right after a leader is elected.
    private static AutopilotInputs Inputs(JsonInput input, IReadOnlyList<AutopilotServerState> servers)
    {
        JsonInput now = input["Now"];
        WallTime time = now.IsMissing ? servers.Select(server => server.Health.StableSince).DefaultIfEmpty().Max() : now.AsTime();
        AutopilotConfig defaults = AutopilotConfig.Default with
        {
            EnableRedundancyZones = input["RedundancyZones"].Properties().Count > 0,
        };
        return ConfigReader.Inputs(ConfigReader.WithOverrides(defaults, input["config"]), input) with
        {
            Now = time,
            FirstStateTime = now.IsMissing ? time : WallTime.None,
            RaftServers = [.. servers.Select(server => new RaftServer(server.Server.Id, server.Server.Address, server.State switch
            {
                RaftState.Leader or RaftState.Voter => RaftSuffrage.Voter,
                RaftState.Staging => RaftSuffrage.Staging,
                _ => RaftSuffrage.NonVoter,
            }))],
            KnownServers = [.. servers.Select(server => server.Server)],
            Leader = servers.FirstOrDefault(server => server.State == RaftState.Leader)?.Server.Id ?? default,
        };
    }

    private static AutopilotState BuildState(AutopilotInputs inputs, IReadOnlyList<AutopilotServerState> servers)
    {
        AutopilotServerState[] voters = [.. servers.Where(server => server.HasVotingRights)];
        Array.Sort(voters, AutopilotEngine.CompareVoters);
        return new()
        {
            FirstStateTime = inputs.FirstStateTime,
            Healthy = servers.All(server => server.Health.Healthy),
            FailureTolerance = AutopilotEngine.FailureTolerance(voters.Length, voters.Count(server => server.Health.Healthy)),
            Leader = inputs.Leader,
            Voters = [.. voters.Select(server => server.Server.Id)],
            Servers =
            [
                .. servers.Select(server => server with
                {
                    Server = server.Server with { NodeType = _policy.Classify(inputs, server) },
                }),
            ],
        };
    }

    private static void WriteState(Utf8JsonWriter json, AutopilotState state)
    {
        json.WriteNumber("failure_tolerance", state.FailureTolerance);
        json.WriteNumber("optimistic_failure_tolerance", state.OptimisticFailureTolerance);
        WriteTypes(json, state.Servers.Select(server => server.Server));
        json.WriteStartObject("zones");
        foreach (RedundancyZone zone in state.RedundancyZones)
        {
            json.WriteStartObject(zone.Name);
            json.WriteIds("servers", zone.Servers);
            json.WriteIds("voters", zone.Voters);
            json.WriteNumber("failure_tolerance", zone.FailureTolerance);
            json.WriteEndObject();
        }

        json.WriteEndObject();
        json.WriteString("upgrade_status", _statuses.NameOf(state.Upgrade!.Status));
        json.WriteString("target_version", state.Upgrade.TargetVersion);
    }

    /// <summary>Writes the node type of each server.</summary>
    public static void WriteTypes(Utf8JsonWriter json, IEnumerable<AutopilotServer> servers)
    {
        json.WriteStartObject("node_types");
        foreach (AutopilotServer server in servers)
        {
            json.WriteString(server.Id.ToString(), ServerReader.Types.NameOf(server.NodeType));
        }

        json.WriteEndObject();
    }

    private static void WriteReasons<T>(
        Utf8JsonWriter json, string name, IReadOnlyList<T> items, Func<T, (ServerId Server, string Text)> reasonOf)
    {
        json.WriteStartArray(name);
        foreach (T item in items)
        {
            (ServerId server, string text) = reasonOf(item);
            json.WriteStartObject();
            json.WriteString("id", server.ToString());
            json.WriteString("text", text);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
