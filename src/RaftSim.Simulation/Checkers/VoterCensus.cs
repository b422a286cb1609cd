using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Counts the voters that an upgrade must keep, from the changes that leaders make and not from what they record. It is the
/// most voters that there were before any versions differed, less those that left or that operators removed. A voter that
/// autopilot removed still counts. In doubt the count is too low, so it never causes a false alarm.
/// </summary>
/// <param name="contacts">Provides the current time of each server.</param>
/// <param name="registry">The actual properties of the servers.</param>
internal sealed class VoterCensus(Contacts contacts, ServerRegistry registry)
{
    private readonly AutopilotActs _acts = new(contacts);

    // The configuration that the count belongs to.
    private LogIndex _index;
    private TrueServer? _first;
    private bool _haveVersionsDiffered;

    /// <summary>The count for the leader that was observed last.</summary>
    public int Voters { get; private set; }

    /// <summary>Handles an event that a server has raised.</summary>
    public void Raised(int server, in ServerEvent raised) => _acts.Raised(server, raised);

    /// <summary>Handles the stop of a server.</summary>
    public void Stopped(int server) => _acts.Stopped(server);

    /// <summary>Follows a step of a server.</summary>
    public void Observe(in ServerObservation observation)
    {
        if (observation.Now.Role != RaftRole.Leader)
        {
            return;
        }

        Configuration before = observation.Before.Configuration;
        Configuration now = observation.Now.Configuration;
        if (observation.Before.ConfigurationIndex != _index)
        {
            // This leader does not continue from the change that was counted last, so the count does not hold for it.
            Voters = 0;
            Count(before);
        }

        _index = observation.Now.ConfigurationIndex;
        if (observation.Before.ConfigurationIndex != _index)
        {
            Count(before);
            bool isOneLess = now.VoterCount < before.VoterCount
                || (now.Servers.Length == before.Servers.Length && now.Absent.Count < before.Absent.Count);
            Voters -= _acts.Take(observation, out _) == AutopilotAct.None && isOneLess && Voters > 0 ? 1 : 0;
            Count(now);
        }
    }

    private void Count(Configuration configuration)
    {
        // Zones and read replicas cost votes outside of upgrades, too. With them nothing is counted.
        bool isPlain = true;
        foreach (ConfiguredServer server in configuration.Servers)
        {
            TrueServer? what = registry.Find(server.Id);
            _first ??= what;
            _haveVersionsDiffered |= what?.HasVersionOf(_first!) == false;
            isPlain &= what is { HasZone: false } && !(what.IsReplica && server.Suffrage == Suffrage.Voter);
        }

        int present = _haveVersionsDiffered ? 0 : configuration.VoterCount;
        Voters = isPlain ? Math.Max(Voters, present) : 0;
    }
}
