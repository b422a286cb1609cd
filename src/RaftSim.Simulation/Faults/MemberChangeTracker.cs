using RaftSim.Raft;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Finds the changes of the configuration when they reach a log, among them the servers that a leader promotes, and those that it
/// adds again after they were removed or lost their disks.
/// </summary>
internal sealed class MemberChangeTracker(IReadOnlyWorld world)
{
    private readonly bool[] _wasMember = new bool[world.ServerCount];

    // Only needed for an engine whose status lags behind its log.
    private readonly PerServer<(LogIndex Index, Configuration Configuration)?> _latest = new(static _ => null);

    /// <summary>The change in the latest observation; <see langword="null"/> for none.</summary>
    public MemberChange? Change { get; private set; }

    /// <summary>The server that a leader has just promoted to voter; <see langword="null"/> for none.</summary>
    public int? Promoted => FirstNew(static (before, member) =>
        member.Suffrage == Suffrage.Voter
        && before.TryFind(member.Id, out ConfiguredServer old) && old.Disk == member.Disk && old.Suffrage != Suffrage.Voter);

    /// <summary>The former member that a leader has just added again; <see langword="null"/> for none.</summary>
    public int? AddedAgain { get; private set; }

    /// <summary>Must be called after each change of a server.</summary>
    public void Observe(in ServerObservation seen)
    {
        Change = ChangeIn(seen);
        int? added = FirstNew(static (before, member) =>
            !before.TryFind(member.Id, out ConfiguredServer old) || old.Disk != member.Disk);
        AddedAgain = added is int former && _wasMember[former] ? former : null;
        if (Change is not { IsOnLeader: true })
        {
            return;
        }

        foreach (ConfiguredServer member in Change.After.Servers)
        {
            if (OwnerOf(member.Disk) is int server)
            {
                _wasMember[server] = true;
            }
        }
    }

    private static bool HasOnlyNewCommands(in ServerObservation seen)
    {
        LogIndex index = seen.ChangedFrom;
        while (index <= seen.Log.LastIndex && seen.Log.EntryAt(index).Kind == EntryKind.Command)
        {
            index = index.Next;
        }

        return index > seen.Log.LastIndex && seen.ChangedFrom > seen.Before.LastIndex;
    }

    private MemberChange? ChangeIn(in ServerObservation seen)
    {
        SimEngine engine = world.Options.Engine;
        (LogIndex Index, Configuration Configuration) before = (seen.Before.ConfigurationIndex, seen.Before.Configuration);
        if (!engine.IsBuiltIn)
        {
            if (HasOnlyNewCommands(seen))
            {
                return null;
            }

            before = _latest[seen.Server] ?? before;
        }

        (LogIndex index, Configuration after) = engine.LatestConfiguration(world.At(seen.Server));
        _latest[seen.Server] = (index, after);
        return index == before.Index ? null : new(index, before.Configuration, after, seen.Now.Role == RaftRole.Leader);
    }

    // Only a leader changes the members; the other servers just learn of it.
    private int? FirstNew(Func<Configuration, ConfiguredServer, bool> isNew)
    {
        if (Change is not { IsOnLeader: true })
        {
            return null;
        }

        foreach (ConfiguredServer member in Change.After.Servers)
        {
            if (isNew(Change.Before, member))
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

/// <summary>A change of the latest configuration in a server's log.</summary>
/// <param name="Index">The last entry that has changed the configuration.</param>
/// <param name="Before">The previous configuration.</param>
/// <param name="After">The new configuration.</param>
/// <param name="IsOnLeader">Whether that server leads.</param>
internal sealed record MemberChange(LogIndex Index, Configuration Before, Configuration After, bool IsOnLeader);
