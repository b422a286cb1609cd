using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// Follows the member lists and configurations in each server's log, and tells by which members it may count a majority. It
/// checks that a list differs from the previous one by at most one server, and that whoever has a change has committed the
/// previous one: see <see cref="MembershipChanges"/>.
/// </summary>
internal sealed class LoggedMembers(IReadOnlyWorld world) : IChecker
{
    private readonly PerServer<List<Change>> _changes = new(static _ => []);
    private readonly Dictionary<string, DiskId> _disks = new(StringComparer.Ordinal);
    private DiskId[] _initial = [];

    public string Name => "members-change-singly";

    public bool? HasJudged { get; private set; } = false;

    /// <summary>When the <see cref="Candidates"/> of any server last changed.</summary>
    public Duration ChangedAt { get; private set; }

    public void Observe(in ServerObservation observation)
    {
        // The initial configuration is in no log until the first leader appends it.
        if (_initial.Length == 0)
        {
            _initial = VotersOf(observation.Now.Configuration);
            foreach (ConfiguredServer server in observation.Now.Configuration.Servers)
            {
                _disks[server.Address.Value] = server.Disk;
            }
        }

        List<Change> changes = _changes[observation.Server];
        while (changes.Count > 0 && changes[^1].Index >= observation.ChangedFrom)
        {
            changes.RemoveAt(changes.Count - 1);
            ChangedAt = world.Now;
        }

        for (LogIndex index = observation.ChangedFrom; index <= observation.Log.LastIndex; index = index.Next)
        {
            LogEntry entry = observation.Log.EntryAt(index);
            if (entry.Kind == EntryKind.Configuration)
            {
                foreach ((string name, ConfiguredServer server) in NamedConfiguration.Decode(entry.Payload).Servers)
                {
                    _disks[name] = server.Disk;
                }

                Add(observation, new(index, Members: null));
            }
            else if (EntryKinds.IsMemberList(entry))
            {
                Add(observation, new(index, [.. MemberList.Decode(entry.Payload).Names.Select(name => _disks[name])]));
            }
        }
    }

    /// <summary>
    /// Returns the members by which a server may count a majority for an index: the last list up to there, and the list before
    /// it unless a later entry proves that the last one is committed.
    /// </summary>
    public IEnumerable<DiskId[]> Candidates(int server, LogIndex index)
    {
        List<Change> changes = _changes[server];
        int last = changes.FindLastIndex(change => change.Index <= index);
        yield return ListAt(changes, last);
        if (last >= 0 && changes[last].Members is not null)
        {
            yield return ListAt(changes, last - 1);
        }
    }

    /// <summary>Returns whether a condition holds for a majority of one of the <see cref="Candidates"/>.</summary>
    public bool HasMajority(int server, LogIndex index, Func<DiskId, bool> counts) =>
        Candidates(server, index).Any(list => list.Count(counts) * 2 > list.Length);

    /// <summary>Returns whether another log has a list of these members, but that of a server has none.</summary>
    public bool IsAheadOfLog(int server, DiskId[] list)
    {
        return !AreSame(_initial, list) && !Has(server) && Enumerable.Range(0, world.ServerCount).Any(Has);

        bool Has(int one) => _changes[one].Exists(change => change.Members is { } logged && AreSame(logged, list));
    }

    /// <summary>Returns the members that the node of a running server uses; <see langword="null"/> while it starts.</summary>
    public DiskId[]? InUse(SimServer server) =>
        (server.Node?.Consensus as ISampledConsensus)?.Sample(server.Log.LastIndex.Next) is { } sample
            ? [.. sample.Voters.Select(_disks.GetValueOrDefault)]
            : null;

    public static bool AreSame(DiskId[] one, DiskId[] other) => one.Length == other.Length && !one.Except(other).Any();

    private static DiskId[] VotersOf(Configuration configuration) =>
        [.. configuration.Members.Where(static one => one.Suffrage == Suffrage.Voter).Select(static one => one.Disk)];

    private DiskId[] ListAt(List<Change> changes, int last) =>
        changes.Take(last + 1).LastOrDefault(static change => change.Members is not null).Members ?? _initial;

    // A leader's term begins with a no-op. An offline recovery appends only its changes, whatever the previous ones are.
    private static bool IsFromLeader(ReplicaLog log, LogIndex index)
    {
        LogIndex before = index.Previous;
        while (before > LogIndex.Zero && log.EntryAt(before) is var entry
            && (entry.Kind == EntryKind.Configuration || EntryKinds.IsMemberList(entry)))
        {
            before = before.Previous;
        }

        return log.TermAt(before) == log.TermAt(index);
    }

    private void Add(in ServerObservation observation, Change change)
    {
        List<Change> changes = _changes[observation.Server];
        if (changes.Count > 0 && IsFromLeader(observation.Log, change.Index))
        {
            RequireSingleChange(observation.Server, changes, change);
        }

        changes.Add(change);
        ChangedAt = world.Now;
    }

    private void RequireSingleChange(int server, List<Change> changes, Change next)
    {
        HasJudged = true;
        if (world.Node(server).Consensus!.CommitPosition?.Index < changes[^1].Index)
        {
            throw new ViolationException(
                Name, $"server {server} has the change at index {next.Index}, but has not committed that at {changes[^1].Index}");
        }

        DiskId[] before = ListAt(changes, changes.Count - 1);
        if (next.Members?.Except(before).Concat(before.Except(next.Members)).Count() is > 1 and int difference)
        {
            throw new ViolationException(
                Name, $"the member list at index {next.Index} of server {server} adds or removes {difference} servers at once");
        }
    }

    // A member list, or without one, a configuration.
    private readonly record struct Change(LogIndex Index, DiskId[]? Members);
}
