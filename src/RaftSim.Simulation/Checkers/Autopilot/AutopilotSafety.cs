using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that each configuration change by autopilot is within its rules at the moment when its leader makes it. It removes a
/// server only after the failure timeout without contact, and only while CleanupDeadServers is on. It never removes itself, and
/// it leaves MinQuorum voters and a majority of them alive. It promotes only servers that are not read replicas and were
/// healthy for the stabilization time. It never demotes itself, and a demotion leaves a majority alive. Source:
/// docs/reference/AUTOPILOT.md, decision 4.
/// </summary>
/// <param name="model">The model of autopilot.</param>
/// <param name="settings">The history of the autopilot settings.</param>
/// <param name="contacts">The contacts between the servers.</param>
/// <param name="health">The health of the servers, and how long they have had it.</param>
/// <param name="registry">The actual properties of the servers.</param>
internal sealed class AutopilotSafety(
    AutopilotModel model, SettingsHistory settings, Contacts contacts, HealthAccuracy health, ServerRegistry registry)
    : IAutopilotStepChecker
{
    /// <inheritdoc/>
    public string Name => "autopilot-safety";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (model.Step is not { } step)
        {
            return;
        }

        HasJudged = true;
        string? reason = step.Kind switch
        {
            AutopilotStepKind.Removal => RemovalViolation(observation, step.Subject),
            AutopilotStepKind.Promotion => PromotionViolation(observation, step.Subject.Id),
            AutopilotStepKind.Demotion =>
                step.Subject.Id == observation.Now.Self ? "which is the leader" : QuorumViolation(observation),
            _ => null,
        };
        if (reason is not null)
        {
            throw step.Violation(Name, reason);
        }

        if (step.Kind == AutopilotStepKind.Removal)
        {
            step.Require(Name, LastInZoneViolation);
        }
    }

    // A server that the leader has not heard from may be in any zone.
    private static string? LastInZoneViolation(ModelCluster view, ModelMember removed) =>
        !removed.IsReadReplica && view.ZoneOf(removed).Length == 1 && Array.TrueForAll(view.Members, static one => one.HasVersion)
            ? $"the last server of zone {removed.Zone}"
            : null;

    private string? RemovalViolation(in ServerObservation observation, in ConfiguredServer removed)
    {
        ServerId self = observation.Now.Self;
        if (contacts.IsAlive(observation.Server, self, removed))
        {
            return removed.Id == self ? "which is the leader" : "which was in contact";
        }

        Duration pruneDelay = contacts.PruneDelays().ElementAtOrDefault(observation.Server);
        if (contacts.SilenceOf(observation.Server, removed) < pruneDelay && !MayEndPruneDelay(observation, removed))
        {
            return "before its prune delay had passed";
        }

        int left = observation.Now.Configuration.VoterCount;
        bool isVoter = removed.Suffrage == Suffrage.Voter;
        if (!SettingsAt(observation).Any(config => config.CleanupDeadServers && (!isVoter || (ulong)left >= config.MinQuorum)))
        {
            return $"although its settings do not allow that: {left} voters are left";
        }

        // Autopilot removes fewer than half of the voters in a round, so it removes neither of two.
        string? tooFew = left < 2 ? "one of only two voters" : null;
        return isVoter ? QuorumViolation(observation) ?? tooFew : null;
    }

    // The removal must lower the quorum: by itself, or with that of a second dead voter, if two later voters replace both.
    private bool MayEndPruneDelay(in ServerObservation observation, ConfiguredServer removed)
    {
        int leader = observation.Server;
        ServerId self = observation.Now.Self;
        ConfiguredServer[] voters =
            Array.FindAll(observation.Now.Configuration.Servers.ToArray(), static server => server.Suffrage == Suffrage.Voter);
        bool lowersQuorum = int.IsOddInteger(voters.Length);
        bool isAnotherDead = voters.Any(voter => !contacts.IsAlive(leader, self, voter));
        bool areBothReplaced = voters.Count(voter => voter.AddedAt > removed.AddedAt) >= 2;
        return removed.Suffrage == Suffrage.Voter && (lowersQuorum || (isAnotherDead && areBothReplaced));
    }

    private string? QuorumViolation(in ServerObservation observation)
    {
        int alive = 0;
        foreach (ConfiguredServer server in observation.Now.Configuration.Servers)
        {
            bool isVoter = server.Suffrage == Suffrage.Voter;
            if (isVoter && contacts.IsAlive(observation.Server, observation.Now.Self, server))
            {
                alive++;
            }
        }

        return alive < ReferenceRules.Majority(observation.Now.Configuration)
            ? $"and of the {observation.Now.Configuration.VoterCount} voters left only {alive} were alive"
            : null;
    }

    private string? PromotionViolation(in ServerObservation observation, ServerId promoted)
    {
        if (registry.Find(promoted) is { IsReadReplica: true })
        {
            return "which is a read replica";
        }

        MonoTime now = contacts.ViewOf(observation.Server).Now;
        AutopilotState? state = contacts.ViewOf(observation.Server).State;
        MonoTime? since = health.HealthySince(observation.Server, promoted);

        // An autopilot that has run for less than the stabilization time promotes servers without waiting. It may then promote
        // a server in the very step in which the server responds again, before any state has shown it as healthy.
        int leader = observation.Server;
        if (SettingsAt(observation).Any(IsAllowed))
        {
            return null;
        }

        return since is { } time ? $"which was healthy for only {(now - time).Rounded()}" : "which was not healthy";

        bool IsAllowed(AutopilotConfig config)
        {
            if (since is { } healthy)
            {
                return IsWarmingUp(leader, now, config) || now - healthy >= config.ServerStabilizationTime;
            }

            return state?.Find(promoted) is { Stats: var stats } && IsWarmingUp(leader, now, config)
                && stats.LastContact >= Duration.Zero && stats.LastContact <= config.LastContactThreshold;
        }
    }

    private bool IsWarmingUp(int leader, MonoTime now, AutopilotConfig config) =>
        health.FirstState(leader) is { } first && now - first <= config.ServerStabilizationTime;

    private IEnumerable<AutopilotConfig> SettingsAt(in ServerObservation observation) =>
        settings.Between(observation.Before.Commit, observation.Now.Commit);
}
