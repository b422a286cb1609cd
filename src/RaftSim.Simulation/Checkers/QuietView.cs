using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>A server that is present and has been healthy for long enough.</summary>
/// <param name="Id">The server's id.</param>
/// <param name="True">The server's actual properties.</param>
internal readonly record struct QuietServer(ServerId Id, TrueServer True);

/// <summary>
/// A cluster in which nothing has gone wrong for a long time. Which servers should vote then depends only on their
/// properties and on the settings. Source: docs/AUTOPILOT.md, "The whole policy".
/// </summary>
/// <param name="servers">All servers. The configuration contains no others.</param>
/// <param name="configuration">The current configuration, with the votes.</param>
/// <param name="config">The autopilot settings.</param>
internal sealed class QuietView(IReadOnlyList<QuietServer> servers, Configuration configuration, AutopilotConfig config)
{
    /// <summary>The autopilot settings.</summary>
    public AutopilotConfig Config => config;

    /// <summary>All servers except read replicas.</summary>
    public IReadOnlyList<QuietServer> Eligible { get; } = [.. servers.Where(static server => !server.True.IsReplica)];

    /// <summary>All read replicas.</summary>
    public IReadOnlyList<QuietServer> Replicas { get; } = [.. servers.Where(static server => server.True.IsReplica)];

    /// <summary>The newest version of all servers, including read replicas.</summary>
    public string Newest => servers.First(IsNew).True.VersionBy(config);

    /// <summary>Whether some servers run another version.</summary>
    public bool IsMixed => !servers.All(IsNew);

    /// <summary>The servers among <see cref="Eligible"/> that run the newest version of all servers.</summary>
    public IReadOnlyList<QuietServer> New => [.. Eligible.Where(IsNew)];

    /// <summary>The eligible servers that run an older version; empty while upgrades are switched off.</summary>
    public IReadOnlyList<QuietServer> Old => config.DisableUpgradeMigration
        ? []
        : [.. Eligible.Where(server => !IsNew(server))];

    /// <summary>
    /// Whether there are enough newer servers to take over. They must be as many as the votes that the older ones need
    /// and, without zones, as the voters before the upgrade. They must also cover each zone of the older ones.
    /// </summary>
    public bool IsEnough
    {
        get
        {
            SortedSet<string> covered = new(New.Select(ZoneOf), StringComparer.Ordinal);
            SortedSet<string> zones = new(Old.Select(ZoneOf).Where(static zone => zone.Length > 0), StringComparer.Ordinal);
            int votes = zones.Count + Old.Count(server => ZoneOf(server).Length == 0);
            bool hasZones = Eligible.Any(server => ZoneOf(server).Length > 0);
            return New.Count >= Math.Max(votes, hasZones ? 0 : VotersBefore) && zones.IsSubsetOf(covered);
        }
    }

    /// <summary>Whether MinQuorum protects every voter. With zones, the number of zones decides instead.</summary>
    public bool AreAllNeeded => !config.EnableRedundancyZones && (ulong)configuration.VoterCount <= config.MinQuorum;

    // The configuration records this number with its first change in an upgrade. Until then the current voters are the
    // same ones, except for those that an earlier upgrade has lost.
    private int VotersBefore
    {
        get
        {
            UpgradeStart noted = configuration.Upgrade;
            bool isNoted = noted.Voters > 0 && (noted.Version.Length == 0
                || (Old.Any(server => Rulebook.CompareVersions(server.True.VersionBy(config), noted.Version) < 0)
                    && Rulebook.CompareVersions(Newest, noted.Version) >= 0));
            return isNoted ? noted.Voters : Math.Max(noted.Voters, Rulebook.VotersNeeded(configuration.VoterCount));
        }
    }

    /// <summary>Returns the zone of a server; empty if it has none.</summary>
    public string ZoneOf(QuietServer server) => server.True.ZoneBy(config);

    /// <summary>Returns whether a server has a vote.</summary>
    public bool Votes(QuietServer server) => configuration.IsVoter(server.Id);

    private bool IsNew(QuietServer server) => servers.All(
        other => Rulebook.CompareVersions(other.True.VersionBy(config), server.True.VersionBy(config)) <= 0);
}
