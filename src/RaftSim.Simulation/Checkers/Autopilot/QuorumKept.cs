using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that autopilot's actions never cause quorum loss: if a majority of the voters is available before a removal,
/// promotion or demotion, a majority is available after it. A server counts as available if it is up, or if the leader heard
/// from it recently and so cannot know that it is down.
/// </summary>
/// <param name="model">The reference model of autopilot.</param>
/// <param name="contacts">Tracks the last contact between servers.</param>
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
