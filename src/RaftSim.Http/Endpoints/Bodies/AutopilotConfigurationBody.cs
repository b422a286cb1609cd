using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Http.Bodies;

/// <summary>
/// Writes the body of <c>GET …/autopilot/configuration</c>. Source: Nomad HTTP API, "Read Autopilot Configuration".
/// </summary>
internal static class AutopilotConfigurationBody
{
    /// <summary>
    /// Returns the body. The durations come first, as strings, followed by the other members in declaration order. The object
    /// is always on one line, even if the response is indented.
    /// </summary>
    public static byte[] Encode(AutopilotConfigReply reply, bool pretty) => NomadJson.Encode(pretty, outer =>
        outer.RawValue(NomadJson.Compact(json =>
        {
            AutopilotConfig config = reply.Config;
            json.BeginObject();
            json.Text("LastContactThreshold", config.LastContactThreshold.ToString());
            json.Text("ServerStabilizationTime", config.ServerStabilizationTime.ToString());
            json.Bool("CleanupDeadServers", config.CleanupDeadServers);
            json.Number("MaxTrailingLogs", config.MaxTrailingLogs);
            json.Number("MinQuorum", config.MinQuorum);
            json.Bool("EnableRedundancyZones", config.EnableRedundancyZones);
            json.Bool("DisableUpgradeMigration", config.DisableUpgradeMigration);
            json.Bool("EnableCustomUpgrades", config.EnableCustomUpgrades);
            json.Number("CreateIndex", reply.CreateIndex.Value + reply.RestoreIndexOffset);
            json.Number("ModifyIndex", reply.ModifyIndex.Value + reply.RestoreIndexOffset);
            json.EndObject();
        })));
}
