using RaftSim.Autopilot;

namespace RaftSim.Http.Bodies;

/// <summary>
/// Writes the additional members of the health of a cluster with zones, read replicas or an upgrade. Source: Nomad HTTP
/// API, "Read Health", the part about Enterprise; names and order as in Nomad's api/operator_autopilot.go.
/// </summary>
internal static class AutopilotUpgradeBody
{
    /// <summary>
    /// Whether any of these features is in use. If not, the body is exactly that of the community edition.
    /// </summary>
    public static bool IsInUse(AutopilotState state) => state.RedundancyZones.Count > 0
        || state.ReadReplicas.Count > 0
        || state.Upgrade is { Status: not (UpgradeStatus.Idle or UpgradeStatus.Disabled) };

    /// <summary>Writes the zones by name; writes nothing if the cluster has no zones.</summary>
    public static void EncodeZones(NomadJson json, IReadOnlyList<RedundancyZone> zones)
    {
        if (zones.Count == 0)
        {
            return;
        }

        json.Name("RedundancyZones");
        json.BeginObject();
        foreach (RedundancyZone zone in zones)
        {
            json.Name(zone.Name);
            json.BeginObject();
            json.Number("FailureTolerance", zone.FailureTolerance);
            EncodeIds(json, "Servers", zone.Servers);
            EncodeIds(json, "Voters", zone.Voters);
            json.EndObject();
        }

        json.EndObject();
    }

    /// <summary>Writes the upgrade. Nomad includes empty members here, but Consul leaves them out.</summary>
    public static void EncodeUpgrade(NomadJson json, UpgradeInfo upgrade, bool omitsEmpty)
    {
        json.Name("Upgrade");
        json.BeginObject();
        EncodeIds(json, "OtherVersionNonVoters", upgrade.Other.NonVoters, omitsEmpty);
        EncodeIds(json, "OtherVersionReadReplicas", upgrade.Other.ReadReplicas, omitsEmpty);
        EncodeIds(json, "OtherVersionVoters", upgrade.Other.Voters, omitsEmpty);
        if (!omitsEmpty || upgrade.Zones.Count > 0)
        {
            EncodeUpgradeZones(json, upgrade.Zones, omitsEmpty);
        }

        json.Text("Status", StatusOf(upgrade.Status));
        json.Text("TargetVersion", upgrade.TargetVersion);
        EncodeIds(json, "TargetVersionNonVoters", upgrade.Target.NonVoters, omitsEmpty);
        EncodeIds(json, "TargetVersionReadReplicas", upgrade.Target.ReadReplicas, omitsEmpty);
        EncodeIds(json, "TargetVersionVoters", upgrade.Target.Voters, omitsEmpty);
        json.EndObject();
    }

    /// <summary>Writes a list of ids. An empty list is either left out or, as in Go, written as <c>null</c>.</summary>
    public static void EncodeIds(NomadJson json, string name, IReadOnlyList<ServerId> servers, bool omitsEmpty = false)
    {
        if (omitsEmpty && servers.Count == 0)
        {
            return;
        }

        json.Name(name);
        if (servers.Count == 0)
        {
            json.Null();
            return;
        }

        json.Array(servers, server => json.Text(server.ToString()));
    }

    private static void EncodeUpgradeZones(NomadJson json, IReadOnlyList<UpgradeZone> zones, bool omitsEmpty)
    {
        json.Name("RedundancyZones");
        json.BeginObject();
        foreach (UpgradeZone zone in zones)
        {
            json.Name(zone.Name);
            json.BeginObject();
            EncodeIds(json, "OtherVersionNonVoters", zone.Other.NonVoters, omitsEmpty);
            EncodeIds(json, "OtherVersionVoters", zone.Other.Voters, omitsEmpty);
            EncodeIds(json, "TargetVersionNonVoters", zone.Target.NonVoters, omitsEmpty);
            EncodeIds(json, "TargetVersionVoters", zone.Target.Voters, omitsEmpty);
            json.EndObject();
        }

        json.EndObject();
    }

    // The status names come from the documentation. An example in Consul's documentation has "awaiting-new-servers", but its
    // types do not.
    internal static string StatusOf(UpgradeStatus status) => status switch
    {
        UpgradeStatus.Idle => "idle",
        UpgradeStatus.AwaitNewVoters => "await-new-voters",
        UpgradeStatus.Promoting => "promoting",
        UpgradeStatus.Demoting => "demoting",
        UpgradeStatus.LeaderTransfer => "leader-transfer",
        UpgradeStatus.AwaitNewServers => "await-new-servers",
        UpgradeStatus.AwaitServerRemoval => "await-server-removal",
        _ => "disabled",
    };
}
