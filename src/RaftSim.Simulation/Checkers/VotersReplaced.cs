using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that an upgrade replaces voters, and does not only take votes. A live server loses its vote for another
/// version only if the configuration has at least as many servers of other versions as there were voters before the
/// versions differed. There may be fewer after operators have removed some. With zones, a healthy server that loses its
/// vote leaves a voter in its zone, in an upgrade or not. Source: docs/AUTOPILOT.md, "Redundancy zones" and "Upgrade
/// migration".
/// </summary>
/// <param name="settings">The history of the autopilot settings.</param>
/// <param name="contacts">The servers that a leader has heard from.</param>
/// <param name="registry">The actual properties of the servers.</param>
internal sealed class VotersReplaced(SettingsHistory settings, Contacts contacts, ServerRegistry registry) : IChecker
{
    private readonly AutopilotActs _acts = new(contacts);

    // The number of voters in the latest configuration in which all servers ran one version, less those that operators
    // have removed since.
    private int _voters;

    // Whether the versions must be compared again. They change only with a restart.
    private bool _isNew = true;

    /// <inheritdoc/>
    public string Name => "voters-replaced";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised) => _acts.Raised(server, raised);

    /// <inheritdoc/>
    public void Stopped(int server)
    {
        _acts.Stopped(server);
        _isNew = true;
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (observation.Now.Role != RaftRole.Leader)
        {
            return;
        }

        Configuration before = observation.Before.Configuration;
        Configuration now = observation.Now.Configuration;
        bool hasChanged = observation.Before.ConfigurationIndex != observation.Now.ConfigurationIndex;
        AutopilotAct act = _acts.Take(observation, out ConfiguredServer subject);
        if (act == AutopilotAct.Demotion)
        {
            Judge(observation, subject);
        }
        else if (act == AutopilotAct.None && hasChanged && (now.VoterCount < before.VoterCount || IsMissedGivenUp(before, now)))
        {
            _voters--;
        }

        if (_isNew || hasChanged)
        {
            // The record of an upgrade that was completed in place stays in the configuration. It counts again after a
            // return to the older version.
            int noted = hasChanged || now.Upgrade.Voters == 0 ? int.MaxValue : now.Upgrade.Voters;
            bool isOfOne = IsOfOneVersion(now);

            // An upgrade has ended only when the leader has heard so. Until then, it rightly counts the earlier voters.
            _isNew = isOfOne && !HasHeardOfOneVersion(observation.Server);
            _voters = isOfOne && !_isNew ? Math.Min(VotersOf(now), noted) : _voters;
        }
    }

    // An operator can also give up a voter that autopilot has removed before.
    private static bool IsMissedGivenUp(Configuration before, Configuration now) =>
        now.Servers.Length == before.Servers.Length && now.Absent.Count < before.Absent.Count
        && before.Absent.Any(one => one.IsMissed && !now.Absent.Any(still => still.Id == one.Id));

    private bool HasHeardOfOneVersion(int leader) => contacts.Look(leader).State is { } state && AreOfOneVersion(
        state.Servers.Where(static one => one.Server.Version.Length > 0).Select(static one => TrueServer.Of(one.Server)));

    private void Judge(in ServerObservation observation, in ConfiguredServer subject)
    {
        // Uses the versions that the leader has heard: a server that has just been restarted for the upgrade still has
        // the older one.
        bool isAlive = contacts.IsAlive(observation.Server, observation.Now.Self, subject);
        AutopilotState? state = contacts.StateOf(observation.Server);
        if (!isAlive || WhatIs(state, subject.Id) is not { IsReplica: false } demoted)
        {
            return;
        }

        JudgeZone(observation, subject, demoted, state);
        int others = 0;
        bool hasZones = false;
        foreach (ConfiguredServer server in observation.Now.Configuration.Servers)
        {
            TrueServer? other = WhatIs(state, server.Id);
            hasZones |= other is { HasZone: true };
            others += other?.IsReplica != true && other?.HasVersionOf(demoted) != true ? 1 : 0;
        }

        HasJudged |= !hasZones;
        if (!hasZones && others < Rulebook.VotersNeeded(_voters))
        {
            throw new ViolationException(Name, string.Create(
                CultureInfo.InvariantCulture,
                $"the autopilot of server {observation.Server}, leader of term {observation.Now.Term}, demoted {subject.Id}, "
                    + $"which is alive: {others} servers run another version, and {_voters} voted before the upgrade"));
        }
    }

    private void JudgeZone(
        in ServerObservation observation, in ConfiguredServer subject, TrueServer demoted, AutopilotState? state)
    {
        AutopilotConfig[] known = [.. settings.Between(observation.Before.Commit, observation.Now.Commit)];
        string zone = known.Length == 0 ? "" : demoted.ZoneBy(known[0]);
        bool isHealthy = state?.Find(subject.Id) is { Health.Healthy: true };
        if (!isHealthy || zone.Length == 0 || Array.Exists(known, static config => !config.EnableRedundancyZones))
        {
            return;
        }

        HasJudged = true;
        foreach (ConfiguredServer server in observation.Now.Configuration.Servers)
        {
            if (server.Suffrage == Suffrage.Voter
                && (WhatIs(state, server.Id) is not { } other
                    || string.Equals(other.ZoneBy(known[0]), zone, StringComparison.Ordinal)))
            {
                return;
            }
        }

        throw new ViolationException(Name, $"the autopilot of server {observation.Server}, leader of term "
            + $"{observation.Now.Term}, demoted {subject.Id}, which is healthy and was the only voter of zone {zone}");
    }

    // Returns null if the server has not announced its version yet.
    private static TrueServer? WhatIs(AutopilotState? state, ServerId id) =>
        state?.Find(id) is { Server: { Version.Length: > 0 } told } ? TrueServer.Of(told) : null;

    private int VotersOf(Configuration configuration)
    {
        int voters = 0;
        foreach (ConfiguredServer server in configuration.Servers)
        {
            voters += server.Suffrage == Suffrage.Voter && registry.Find(server.Id) is not { IsReplica: true } ? 1 : 0;
        }

        return voters;
    }

    private bool IsOfOneVersion(Configuration configuration)
    {
        List<TrueServer?> servers = [];
        foreach (ConfiguredServer server in configuration.Servers)
        {
            servers.Add(registry.Find(server.Id));
        }

        return AreOfOneVersion(servers);
    }

    private static bool AreOfOneVersion(IEnumerable<TrueServer?> servers)
    {
        TrueServer? first = null;
        foreach (TrueServer? one in servers)
        {
            first ??= one;
            if (one?.HasVersionOf(first!) != true)
            {
                return false;
            }
        }

        return first is not null;
    }
}
