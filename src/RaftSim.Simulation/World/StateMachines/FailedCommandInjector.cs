using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// Makes a <see cref="TallyMachine"/> throw for some commands of the workload while faults are injected, after it has changed
/// its state. For half of them, only the processes with a bad build throw, also when they replay the command.
/// </summary>
internal sealed class FailedCommandInjector(World world)
{
    private const int BadBuildsPerMille = 600;
    private const int RemovalRoundsMax = 60;

    private readonly SortedDictionary<LogIndex, Fate> _fates = [];
    private LogIndex _drawnThrough;
    private bool _hasEnded;

    private enum Fate : byte
    {
        AlwaysThrows,
        DependsOnBuild,
        Completed,
    }

    /// <summary>The commands at which some servers may throw, although one has completed them.</summary>
    public IEnumerable<LogIndex> Completed => from fate in _fates where fate.Value == Fate.Completed select fate.Key;

    /// <summary>
    /// Before a server applies an entry: returns whether state machines may throw at it, as they also do at
    /// <see cref="SimOptions.FatalCommand"/>. <see cref="EndEntry"/> must then follow.
    /// </summary>
    public bool BeginEntry(SimServer server, in AppliedEntry entry)
    {
        if (world.Options.FatalCommand is { } failing && failing.Span.SequenceEqual(entry.Payload.Span))
        {
            return true;
        }

        if (!Concerns(entry))
        {
            return false;
        }

        TallyServices.Of(server.Apply!.Machine)!.InjectsException = Throws(server, entry.Index);
        return true;
    }

    public void EndEntry(SimServer server, in AppliedEntry entry, bool isCompleted)
    {
        TallyServices.Of(server.Apply!.Machine)?.InjectsException = false;
        if (isCompleted && _fates.ContainsKey(entry.Index))
        {
            _fates[entry.Index] = Fate.Completed;
        }
    }

    /// <summary>Whether an operator answers a stop at an entry with another build, and not with a skip.</summary>
    public bool NeedsOtherBuild(SimServer server, LogIndex index) => _fates.TryGetValue(index, out Fate fate)
        && (fate == Fate.Completed || (fate == Fate.DependsOnBuild && WasMember(server, index)));

    /// <summary>Lets no further command throw, and repairs every build.</summary>
    public void End() => _hasEnded = true;

    /// <summary>Removes members that are gone for good while servers wait for their promises, as an operator must.</summary>
    public void RemoveLostMembers()
    {
        // Servers that restart wait only a moment later.
        for (int round = 0; round < RemovalRoundsMax && _fates.Count > 0 && MayHaveLostMember(); round++)
        {
            if (IsAnyWaiting() && world.Leader is int leader && LostMemberOf(leader) is { } lost)
            {
                world.Request(leader, new RemoveServerRequest(lost.Value, null));
            }

            world.RunFor(Duration.Seconds(1));
        }
    }

    // The first call for an index decides whether state machines may throw there.
    private bool Concerns(in AppliedEntry entry)
    {
        // The step that abandons a restore has the index of the entry before it.
        if (world.Options.ThrowsPerMille == 0 || entry.Restore is not null)
        {
            return false;
        }

        Draw draw = Draw.Of(world.Seed, RandomStream.Services).At(entry.Index.Value);
        if (entry.Index > _drawnThrough && !_hasEnded && draw.PerMille(ThrowKey.Throws, world.Options.ThrowsPerMille)
            && SessionMachine.IsForMachine(entry, default))
        {
            _fates.Add(entry.Index, draw.PerMille(ThrowKey.DependsOnBuild, 400) ? Fate.DependsOnBuild : Fate.AlwaysThrows);
        }

        _drawnThrough = LogIndex.Max(_drawnThrough, entry.Index);
        return _fates.ContainsKey(entry.Index);
    }

    private bool Throws(SimServer server, LogIndex index)
    {
        Draw draw = Draw.Of(world.Seed, RandomStream.Services).At(server.Number).At(server.Incarnation);
        bool isBadBuild = !_hasEnded && draw.PerMille(ThrowKey.BadBuild, BadBuildsPerMille);
        return _fates[index] switch
        {
            Fate.AlwaysThrows => true,

            // The others may skip a command without a server that was no member then, so it would have to stop.
            Fate.DependsOnBuild => isBadBuild || !WasMember(server, index),
            _ => isBadBuild && !world.IsClone(server.Number),
        };
    }

    private bool MayHaveLostMember() => world.Leader is not int leader || LostMemberOf(leader) is not null;

    private bool IsAnyWaiting() => Array.Exists(world.Servers, static server => server.Node?.Skips.Awaited is not null);

    // A wiped server with a new id and a new address does not replace its former self.
    private ServerId? LostMemberOf(int leader)
    {
        foreach (ConfiguredServer member in world.Status(leader).Configuration.Servers)
        {
            if (!Array.Exists(world.Servers, server => world.IsPresent(server.Number) && IsOrReplaces(server, member)))
            {
                return member.Id;
            }
        }

        return null;

        static bool IsOrReplaces(SimServer server, ConfiguredServer member) =>
            server.DiskId == member.Disk || server.Status.Self == member.Id || server.Options.Address == member.Address;
    }

    private bool WasMember(SimServer server, LogIndex index) => !world.IsClone(server.Number)
        && server.Status.Configuration.TryFind(server.Status.Self, out ConfiguredServer self) && self.AddedAt < index;

    private static class ThrowKey
    {
        public const ushort Throws = 1;
        public const ushort DependsOnBuild = 2;
        public const ushort BadBuild = 3;
    }
}
