using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>The metrics of a server at one moment, with the names that dashboards for Nomad expect.</summary>
/// <param name="Gauges">The names and values of the gauges.</param>
/// <param name="Applied">
/// The number of entries that the server has applied since it started, without those that it replayed from its disk. It is
/// <see langword="null"/> while the server does not run.
/// </param>
/// <param name="Contacts">On the leader: the time since the last contact with each other server, in milliseconds.</param>
internal sealed record Figures(
    IReadOnlyList<KeyValuePair<string, double>> Gauges, double? Applied, IReadOnlyList<double> Contacts)
{
    /// <summary>The name of <see cref="Applied"/>.</summary>
    public const string AppliedName = "nomad.raft.apply";

    /// <summary>The name of <see cref="Contacts"/>.</summary>
    public const string ContactsName = "nomad.raft.leader.lastContact";

    /// <summary>Gets the metrics from a server. Only a leader has an autopilot.</summary>
    public static async Task<Figures> AskAsync(ApiRequest request)
    {
        CancellationToken cancellation = request.Context.RequestAborted;
        if (await request.Server.RequestAsync(new GetAgentRequest(), cancellation).ConfigureAwait(false) is not AgentReply agent)
        {
            return new Figures([], null, []);
        }

        RaftStatus status = agent.Status;
        List<KeyValuePair<string, double>> gauges =
        [
            new("nomad.raft.appliedIndex", status.Applied.Value),
            new("nomad.raft.commitIndex", status.Commit.Value),
            new("nomad.raft.lastIndex", status.LastIndex.Value),
            new("nomad.raft.peers", status.Configuration.VoterCount),
            new("nomad.raft.term", status.Term.Value),
        ];
        AutopilotState? state = status.Role == RaftRole.Leader
            && await request.Server.RequestAsync(new GetAutopilotHealthRequest(), cancellation).ConfigureAwait(false)
                is AutopilotHealthReply health ? health.State : null;
        if (state is not null)
        {
            gauges.Add(new("nomad.nomad.autopilot.failure_tolerance", state.FailureTolerance));
            gauges.Add(new("nomad.nomad.autopilot.healthy", state.Healthy ? 1 : 0));
        }

        IEnumerable<double> contacts = (state?.Servers ?? [])
            .Where(server => server.Server.Id != status.Self && server.Stats.LastContact >= Duration.Zero)
            .Select(static server => server.Stats.LastContact.Nanos / 1e6);
        ulong replayed = Math.Min(status.Applied.Value, agent.RecoveredThrough.Value);
        return new Figures(gauges, status.Applied.Value - replayed, [.. contacts]);
    }
}
