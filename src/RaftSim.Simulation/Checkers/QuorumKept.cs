using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that autopilot never loses a quorum by its own actions: if a majority of the voters is present before a
/// removal, a promotion or a demotion, a majority is present after it. A server is present if it is up, or if the
/// leader has heard it recently and so cannot know better.
/// </summary>
/// <param name="contacts">The contacts between the servers.</param>
/// <param name="registry">Knows which servers are up.</param>
internal sealed class QuorumKept(Contacts contacts, ServerRegistry registry) : IChecker
{
    private readonly AutopilotActs _acts = new(contacts);

    /// <inheritdoc/>
    public string Name => "quorum-kept";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised) => _acts.Raised(server, raised);

    /// <inheritdoc/>
    public void Stopped(int server) => _acts.Stopped(server);

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        AutopilotAct act = _acts.Take(observation, out ConfiguredServer subject);
        if (act == AutopilotAct.None)
        {
            return;
        }

        Configuration before = observation.Before.Configuration;
        Configuration after = observation.Now.Configuration;
        if (Present(observation, before) < Rulebook.Majority(before))
        {
            return;
        }

        HasJudged = true;
        int left = Present(observation, after);
        if (left < Rulebook.Majority(after))
        {
            throw new ViolationException(Name, $"the autopilot of server {observation.Server}, leader of term "
                + $"{observation.Now.Term}, lost the quorum by the {act} of {subject.Id}: {left} of "
                + $"{after.VoterCount} voters are available");
        }
    }

    private int Present(in ServerObservation observation, Configuration configuration)
    {
        int present = 0;
        foreach (ConfiguredServer server in configuration.Servers)
        {
            bool isThere = server.Suffrage == Suffrage.Voter
                && (registry.IsUp(server) || contacts.IsAlive(observation.Server, observation.Now.Self, server));
            present += isThere ? 1 : 0;
        }

        return present;
    }
}
