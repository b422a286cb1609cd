using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>The metrics of a server at one moment, with the names that dashboards for Nomad expect.</summary>
/// <param name="Gauges">The names and values of the gauges.</param>
/// <param name="Leader">The leader metrics; <see langword="null"/> while the server is not running.</param>
internal sealed record MetricsSnapshot(IReadOnlyList<KeyValuePair<string, double>> Gauges, LeaderStats? Leader)
{
    /// <summary>The name of the counter of committed entries.</summary>
    public const string ApplyCounterName = "nomad.raft.apply";

    /// <summary>The name of the last-contact summary.</summary>
    public const string LastContactName = "nomad.raft.leader.lastContact";

    /// <summary>Gets the metrics from a server. Only a leader has an autopilot.</summary>
    public static async Task<MetricsSnapshot> CollectAsync(ApiRequest request)
    {
        CancellationToken cancellation = request.Context.RequestAborted;
        if (await request.Server.RequestAsync(new GetAgentRequest(), cancellation).ConfigureAwait(false) is not AgentReply agent)
        {
            return new MetricsSnapshot([], null);
        }

        RaftStatus status = agent.Status;
        List<KeyValuePair<string, double>> gauges =
        [
            new("nomad.raft.appliedIndex", status.Applied.Value),
            new("nomad.raft.commitIndex", status.Commit.Value),
            new("nomad.raft.lastIndex", status.LastIndex.Value),
            new("nomad.raft.peers", status.Configuration.Servers.Length),
            new("nomad.raft.term", status.Term.Value),
        ];
        ServerReply? health = status.Role == RaftRole.Leader
            ? await request.Server.RequestAsync(new GetAutopilotHealthRequest(), cancellation).ConfigureAwait(false)
            : null;
        if (health is AutopilotHealthReply { State: AutopilotState state })
        {
            gauges.Add(new("nomad.nomad.autopilot.failure_tolerance", state.FailureTolerance));
            gauges.Add(new("nomad.nomad.autopilot.healthy", state.Healthy ? 1 : 0));
        }

        return new MetricsSnapshot(gauges, agent.Stats);
    }
}
