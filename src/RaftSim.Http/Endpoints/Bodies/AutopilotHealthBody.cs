using RaftSim.Autopilot;
using RaftSim.Http.Go;
using RaftSim.Server;

namespace RaftSim.Http.Bodies;

/// <summary>Writes the body of <c>GET …/autopilot/health</c>. Source: Nomad HTTP API, "Read Health".</summary>
internal static class AutopilotHealthBody
{
    /// <summary>The state before the leader has computed one: not healthy, and with empty lists.</summary>
    internal static readonly AutopilotState EmptyState = new();

    /// <summary>
    /// Returns the body. Top-level keys are in alphabetical order, servers are ordered by id, and voters keep the order
    /// of the state.
    /// </summary>
    public static byte[] Encode(AutopilotState? computed, bool pretty)
    {
        AutopilotState state = computed ?? EmptyState;
        return NomadJson.Encode(pretty, json =>
        {
            json.BeginObject();
            json.Number("FailureTolerance", state.FailureTolerance);
            json.Bool("Healthy", state.Healthy);
            json.Text("Leader", state.Leader.ToString());
            bool isExtended = AutopilotUpgradeBody.IsInUse(state);
            if (isExtended)
            {
                EncodeZonesAndReplicas(json, state);
            }

            json.Name("Servers");
            EncodeServers(json, state.Servers);
            if (isExtended && state.Upgrade is { } upgrade)
            {
                AutopilotUpgradeBody.EncodeUpgrade(json, upgrade, omitsEmpty: false);
            }

            json.Name("Voters");
            json.Array(state.Voters, voter => json.Text(voter.ToString()));
            json.EndObject();
        });
    }

    private static void EncodeZonesAndReplicas(NomadJson json, AutopilotState state)
    {
        if (state.OptimisticFailureTolerance != 0)
        {
            json.Number("OptimisticFailureTolerance", state.OptimisticFailureTolerance);
        }

        AutopilotUpgradeBody.EncodeIds(json, "ReadReplicas", state.ReadReplicas, omitsEmpty: true);
        AutopilotUpgradeBody.EncodeZones(json, state.RedundancyZones);
    }

    // Deviation: Nomad lists the servers in the random order of a Go map. Here they are ordered by id, so equal states
    // have equal bodies.
    private static void EncodeServers(NomadJson json, IReadOnlyList<AutopilotServerState> servers)
    {
        if (servers.Count == 0)
        {
            json.Null();
            return;
        }

        json.Array(
            servers.OrderBy(server => server.Server.Id),
            server => json.RawValue(NomadJson.Compact(inner => EncodeServer(inner, server))));
    }

    private static void EncodeServer(NomadJson json, AutopilotServerState state)
    {
        ServerStats stats = state.PublishedStats ?? state.Stats;
        json.BeginObject();
        json.Text("LastContact", LastContact(stats.LastContact));
        json.Text("ID", state.Server.Id.ToString());
        json.Text("Name", state.Server.Name);
        json.Text("Address", state.Server.Address.ToString());
        json.Text("SerfStatus", SerfStatus(state.Server.NodeStatus));
        json.Text("Version", state.Server.Version);
        json.Bool("Leader", state.State == RaftState.Leader);
        json.Number("LastTerm", stats.LastTerm.Value);
        json.Number("LastIndex", stats.LastIndex.Value);
        json.Bool("Healthy", state.Health.Healthy);
        json.Bool("Voter", state.HasVotingRights);
        json.Text("StableSince", GoTime.Rounded(state.Health.StableSince));

        // Nomad has no such objects.
        if (state.Stats.Divergence is { IsDetected: true } divergence)
        {
            json.Name("Divergence");
            json.BeginObject();
            json.Text("Message", divergence.Text);
            json.Text("Remedy", DataRemedies.ForDivergence);
            json.EndObject();
        }

        if (state is { Server.NodeStatus: NodeStatus.Alive, Stats.ApplyStall: { IsDetected: true } stall })
        {
            json.Name("ApplyStall");
            json.BeginObject();
            json.Number("Index", stall.Index.Value);
            json.Text("Message", stall.Text);
            json.Text("Remedy", DataRemedies.ForApplyStall);
            json.EndObject();
        }

        json.EndObject();
    }

    // Deviation: if a server has never heard from a leader, the age is negative and shown as -1ns. Nomad shows 0s, as if the
    // contact had just happened. A string such as "never" would not parse as a duration in its clients.
    internal static string LastContact(Duration age) => (age < Duration.Zero ? new Duration(-1) : age).ToString();

    internal static string SerfStatus(NodeStatus status) => status switch
    {
        NodeStatus.Alive => "alive",
        NodeStatus.Failed => "failed",
        NodeStatus.Left => "left",
        _ => "none",
    };
}
