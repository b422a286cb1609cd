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
internal sealed class QuorumPreservation(AutopilotModel model, Contacts contacts, ServerRegistry registry) : IAutopilotStepChecker
{
    /// <inheritdoc/>
    public string Name => "quorum-kept";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (model.Step is not { Kind: not AutopilotStepKind.Transfer } step)
        {
            return;
        }

        Configuration before = observation.Before.Configuration;
        Configuration after = observation.Now.Configuration;
        if (CountAvailable(observation, before) < ReferenceRules.Majority(before))
        {
            return;
        }

        HasJudged = true;
        int remaining = CountAvailable(observation, after);
        if (remaining < ReferenceRules.Majority(after))
        {
            throw step.Violation(Name, $"and lost the quorum: {remaining} of {after.VoterCount} voters are available");
        }
    }

    private int CountAvailable(in ServerObservation observation, Configuration configuration)
    {
        int available = 0;
        foreach (ConfiguredServer server in configuration.Servers)
        {
            bool isAvailable = server.Suffrage == Suffrage.Voter
                && (registry.IsUp(server) || contacts.IsAlive(observation.Server, observation.Now.Self, server));
            if (isAvailable)
            {
                available++;
            }
        }

        return available;
    }
}
