using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that each configuration change by autopilot is within its rules at the moment when its leader makes it. It
/// removes a server only after the failure timeout without contact, and only while the clean-up is on. It never removes
/// itself, and it leaves MinQuorum voters and a majority of them alive. It promotes only servers that are no read
/// replicas and were healthy for as long as the settings ask. It takes a vote only from a read replica, in a zone or
/// for an upgrade, never its own, and leaves a majority alive. Source: docs/AUTOPILOT.md, decision 4.
/// </summary>
/// <param name="settings">The history of the autopilot settings.</param>
/// <param name="contacts">The contacts between the servers.</param>
/// <param name="health">The health of the servers, and how long they have had it.</param>
/// <param name="registry">The actual properties of the servers.</param>
/// <param name="isUpgraded">Returns whether servers have run several versions.</param>
internal sealed class AutopilotSafety(
    SettingsHistory settings, Contacts contacts, HealthTruth health, ServerRegistry registry, Func<bool> isUpgraded) : IChecker
{
    private readonly AutopilotActs _acts = new(contacts);

    /// <inheritdoc/>
    public string Name => "autopilot-safety";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised) => _acts.Raised(server, raised);

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        AutopilotAct act = _acts.Take(observation, out ConfiguredServer subject);
        HasJudged |= act != AutopilotAct.None;
        switch (act)
        {
            case AutopilotAct.Removal:
                JudgeRemoval(observation, subject);
                break;
            case AutopilotAct.Promotion:
                JudgePromotion(observation, subject.Id);
                break;
            case AutopilotAct.Demotion:
                JudgeDemotion(observation, subject.Id);
                break;
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server) => _acts.Stopped(server);

    private void JudgeRemoval(in ServerObservation observation, in ConfiguredServer removed)
    {
        ServerId self = observation.Now.Self;
        if (contacts.IsAlive(observation.Server, self, removed))
        {
            throw Wrong(observation, $"removed {removed.Id}, which {(removed.Id == self ? "is the leader" : "was in contact")}");
        }

        Configuration left = observation.Now.Configuration;
        bool isVoter = removed.Suffrage == Suffrage.Voter;
        if (!SettingsAt(observation).Any(config => config.CleanupDeadServers
            && (!isVoter || (ulong)left.VoterCount >= config.MinQuorum)))
        {
            throw Wrong(observation, $"removed {removed.Id}, although its settings do not allow that: {left.VoterCount} "
                + "voters are left");
        }

        string zone = ZoneGivenUp(observation, removed.Id);
        if (zone.Length > 0)
        {
            throw Wrong(observation, $"removed {removed.Id}, the last server of zone {zone}");
        }

        int alive = AliveVoters(observation);

        // Autopilot removes fewer than half of the voters in a round, so it removes neither of two.
        if (isVoter && (left.VoterCount < 2 || alive < Rulebook.Majority(left)))
        {
            throw Wrong(observation, $"removed {removed.Id}, and of the {left.VoterCount} voters left only {alive} were alive");
        }
    }

    // Returns the zone that loses its last member with this removal, by what the leader has heard; empty if another
    // member is, or may be, in that zone.
    private string ZoneGivenUp(in ServerObservation observation, ServerId removed)
    {
        AutopilotState? state = contacts.Look(observation.Server).State;
        AutopilotConfig[] known = [.. SettingsAt(observation)];
        if (state?.Find(removed) is not { } gone || TrueServer.Of(gone.Server).IsReplica
            || known.Length == 0 || Array.Exists(known, static config => !config.EnableRedundancyZones))
        {
            return "";
        }

        string zone = TrueServer.Of(gone.Server).ZoneBy(known[0]);
        foreach (ConfiguredServer server in observation.Now.Configuration.Servers)
        {
            if (state.Find(server.Id) is not { Server: { Version.Length: > 0 } told }
                || (TrueServer.Of(told) is { IsReplica: false } other
                    && string.Equals(other.ZoneBy(known[0]), zone, StringComparison.Ordinal)))
            {
                return "";
            }
        }

        return zone;
    }

    private void JudgeDemotion(in ServerObservation observation, ServerId demoted)
    {
        if (demoted == observation.Now.Self)
        {
            throw Wrong(observation, "demoted itself");
        }

        TrueServer? what = registry.Find(demoted);
        bool isWanted = what is { IsReplica: true } || SettingsAt(observation).Any(config =>
            (isUpgraded() && !config.DisableUpgradeMigration) || what?.ZoneBy(config).Length > 0);
        if (!isWanted)
        {
            throw Wrong(observation, $"demoted {demoted}, which is neither a read replica nor in a zone, while no upgrade is "
                + "in progress");
        }

        int alive = AliveVoters(observation);
        if (alive < Rulebook.Majority(observation.Now.Configuration))
        {
            throw Wrong(observation, $"demoted {demoted}, and of the {observation.Now.Configuration.VoterCount} voters left "
                + $"only {alive} were alive");
        }
    }

    private int AliveVoters(in ServerObservation observation)
    {
        int alive = 0;
        foreach (ConfiguredServer server in observation.Now.Configuration.Servers)
        {
            bool isVoter = server.Suffrage == Suffrage.Voter;
            alive += isVoter && contacts.IsAlive(observation.Server, observation.Now.Self, server) ? 1 : 0;
        }

        return alive;
    }

    private void JudgePromotion(in ServerObservation observation, ServerId promoted)
    {
        if (registry.Find(promoted) is { IsReplica: true })
        {
            throw Wrong(observation, $"promoted {promoted}, which is a read replica");
        }

        MonoTime now = contacts.Look(observation.Server).Now;
        AutopilotState? state = contacts.Look(observation.Server).State;
        MonoTime? since = health.HealthySince(observation.Server, promoted);

        // An autopilot that has run for less than the stabilization time promotes servers without waiting. It may then
        // promote a server in the very step in which the server answers again, before any state has shown it as
        // healthy.
        int leader = observation.Server;
        bool isAllowed = SettingsAt(observation).Any(config => since is { } healthy
            ? IsYoung(leader, now, config) || now - healthy >= config.ServerStabilizationTime
            : state?.Find(promoted) is { Stats: var stats } && IsYoung(leader, now, config)
                && stats.LastContact >= Duration.Zero && stats.LastContact <= config.LastContactThreshold);
        if (!isAllowed)
        {
            throw Wrong(observation, $"promoted {promoted}, which was "
                + (since is { } time ? $"healthy for only {(now - time).Rounded()}" : "not healthy"));
        }
    }

    private bool IsYoung(int leader, MonoTime now, AutopilotConfig config) =>
        health.FirstState(leader) is { } first && now - first <= config.ServerStabilizationTime;

    private IEnumerable<AutopilotConfig> SettingsAt(in ServerObservation observation) =>
        settings.Between(observation.Before.Commit, observation.Now.Commit);

    private ViolationException Wrong(in ServerObservation observation, string what) =>
        new(Name, $"the autopilot of server {observation.Server}, leader of term {observation.Now.Term}, {what}");
}
