using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that an upgrade or a move within zones never lowers the number of servers that the cluster can lose below the
/// smaller of its values before and after. When a vote is taken, there are at least as many healthy voters beyond the
/// quorum as there were before, or as there will be when all is done. Source: docs/AUTOPILOT.md, "Upgrade migration".
/// </summary>
/// <param name="settings">The history of the autopilot settings.</param>
/// <param name="contacts">Provides the state of a leader's autopilot.</param>
internal sealed class ToleranceKept(SettingsHistory settings, Contacts contacts) : IChecker
{
    private readonly AutopilotActs _acts = new(contacts);

    /// <inheritdoc/>
    public string Name => "tolerance-kept";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised) => _acts.Raised(server, raised);

    /// <inheritdoc/>
    public void Stopped(int server) => _acts.Stopped(server);

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (_acts.Take(observation, out ConfiguredServer subject) != AutopilotAct.Demotion
            || contacts.StateOf(observation.Server) is not { } state)
        {
            return;
        }

        Require(observation, subject, state);
    }

    private void Require(in ServerObservation observation, ConfiguredServer subject, AutopilotState state)
    {
        HasJudged = true;
        Elector[] members = [.. MembersOf(observation, state)];
        int before = ToleranceOf(observation.Before.Configuration, members);
        int now = ToleranceOf(observation.Now.Configuration, members);
        if (now >= before)
        {
            return;
        }

        IEnumerable<int> ends = settings.Between(observation.Before.Commit, observation.Now.Commit)
            .Select(config => new Electorate(members, config).FinalTolerance(subject.Id));
        if (ends.All(end => now < end))
        {
            throw new ViolationException(Name, $"the autopilot of server {observation.Server}, leader of term "
                + $"{observation.Now.Term}, demoted {subject.Id}: the failure tolerance was {before}, is now {now}, and will be "
                + $"{ends.Max()} after all planned changes");
        }
    }

    private static int ToleranceOf(Configuration configuration, Elector[] members) => Math.Max(
        0, members.Count(member => member.IsHealthy && configuration.IsVoter(member.Id)) - Rulebook.Majority(configuration));

    // Returns the members as the leader knows them. A server that has just restarted with a newer version still counts
    // with its old one. The properties of a server that the leader has not heard are unknown. A server that has fallen
    // silent since the last state is not healthy.
    private IEnumerable<Elector> MembersOf(ServerObservation observation, AutopilotState state)
    {
        foreach (ConfiguredServer server in observation.Before.Configuration.Servers.ToArray())
        {
            AutopilotServerState? one = state.Find(server.Id);
            bool isAlive = contacts.IsAlive(observation.Server, observation.Now.Self, server);
            yield return new(
                server.Id,
                one is { Server: { Version.Length: > 0 } told } ? TrueServer.Of(told) : null,
                server.Suffrage == Suffrage.Voter,
                isAlive && one is { Health.Healthy: true },
                isAlive);
        }
    }
}
