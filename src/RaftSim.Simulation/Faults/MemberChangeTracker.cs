using RaftSim.Raft;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Finds the servers that a leader promotes, and those that it adds again after they were removed or lost their disks.
/// </summary>
internal sealed class MemberChangeTracker(IReadOnlyWorld world)
{
    private readonly bool[] _wasMember = new bool[world.ServerCount];

    /// <summary>Returns the server that a leader has just promoted to voter; <see langword="null"/> for none.</summary>
    public int? PromotedIn(in ServerObservation seen) => FirstNew(seen, static (before, member) =>
        member.Suffrage == Suffrage.Voter
        && before.TryFind(member.Id, out ConfiguredServer old) && old.Disk == member.Disk && old.Suffrage != Suffrage.Voter);

    /// <summary>Returns the former member that a leader has just added again; <see langword="null"/> for none.</summary>
    public int? AddedAgainIn(in ServerObservation seen)
    {
        int? added = FirstNew(seen, static (before, member) =>
            !before.TryFind(member.Id, out ConfiguredServer old) || old.Disk != member.Disk);
        return added is int server && _wasMember[server] ? server : null;
    }

    /// <summary>Records the current members. Must be called after each change.</summary>
    public void RecordMembers(in ServerObservation seen)
    {
        if (!IsConfigChange(seen))
        {
            return;
        }

        foreach (ConfiguredServer member in seen.Now.Configuration.Servers)
        {
            if (OwnerOf(member.Disk) is int server)
            {
                _wasMember[server] = true;
            }
        }
    }

    // Only a leader changes the members; the other servers just learn of it.
    private static bool IsConfigChange(in ServerObservation seen) =>
        seen.Now.Role == RaftRole.Leader && seen.Now.ConfigurationIndex != seen.Before.ConfigurationIndex;

    private int? FirstNew(in ServerObservation seen, Func<Configuration, ConfiguredServer, bool> isNew)
    {
        if (!IsConfigChange(seen))
        {
            return null;
        }

        foreach (ConfiguredServer member in seen.Now.Configuration.Servers)
        {
            if (isNew(seen.Before.Configuration, member))
            {
                return OwnerOf(member.Disk);
            }
        }

        return null;
    }

    private int? OwnerOf(DiskId disk)
    {
        foreach (SimServer server in world.Servers)
        {
            if (server.DiskId == disk)
            {
                return server.Number;
            }
        }

        return null;
    }
}
