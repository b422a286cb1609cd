using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.Restart;

/// <summary>The information that a server reports about itself at <c>/v1/agent/self</c>.</summary>
/// <param name="Name">Its name, without the region.</param>
/// <param name="Region">Its region.</param>
/// <param name="Id">Its id.</param>
/// <param name="Version">Its version.</param>
/// <param name="AppliedIndex">The index of the last entry that it has applied.</param>
/// <param name="StartTime">Its start time.</param>
/// <param name="HealthInterval">The interval of its health checks while it is the leader.</param>
internal sealed record AgentInfo(
    string Name, string Region, string Id, string Version, ulong AppliedIndex, string StartTime, TimeSpan HealthInterval)
{
    /// <summary>Its priority for leadership.</summary>
    public int Priority { get; init; }

    /// <summary>The version of its state machine; <see langword="null"/> if it does not report one.</summary>
    public ulong? CodeVersion { get; init; }

    /// <summary>Reads the body of <c>/v1/agent/self</c>.</summary>
    public static AgentInfo Read(JsonFields self)
    {
        JsonFields config = self["config"];
        ClusterMember member = new(self["member"]);
        return new(
            config["NodeName"].Text,
            config[nameof(Region)].Text,
            member.Tag("id"),
            member.Tag("build"),
            ulong.TryParse(self["stats"]["raft"]["applied_index"].Text, CultureInfo.InvariantCulture, out ulong applied)
                ? applied
                : throw new FormatException("it has no applied_index"),
            config["RaftSim"][nameof(StartTime)] is { Exists: true } start
                ? start.Text
                : throw new FormatException("it has no StartTime"),
            config["RaftSim"]["AutopilotStateInterval"].Duration ?? TimeSpan.FromSeconds(2))
        {
            Priority = ServerTraits.ParsePriority(member.Tag(ServerTraits.PriorityTag)) ?? 0,
            CodeVersion = member.CodeVersion,
        };
    }
}
