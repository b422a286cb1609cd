using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that autopilot never loses a quorum by its own actions: if a majority of the voters is present before a
/// removal, a promotion or a demotion, a majority is present after it. A server is present if it is up, or if the
/// leader has heard it recently and so cannot know better.
/// </summary>
/// <param name="model">The model of autopilot.</param>
/// <param name="contacts">The contacts between the servers.</param>
/// <param name="registry">Knows which servers are up.</param>
internal sealed class QuorumKept(AutopilotModel model, Contacts contacts, ServerRegistry registry) : IChecker
{
    /// <inheritdoc/>
    public string Name => "quorum-kept";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (model.Step is not { Act: not AutopilotAct.Transfer } step)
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
            throw step.Wrong(Name, $"and lost the quorum: {left} of {after.VoterCount} voters are available");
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
