using System.Collections.Concurrent;
using System.Net;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.Server;

namespace RaftSim.DotNext;

/// <summary>A leader's <see cref="MemberReplicator"/>s for one term, and what a majority of them has acknowledged.</summary>
/// <param name="log">The log.</param>
/// <param name="term">The term.</param>
/// <param name="options">The settings.</param>
/// <param name="clock">The server's clock.</param>
internal sealed class MemberReplicators(NodeLog log, long term, ServerOptions options, Func<MonoTime> clock)
{
    /// <summary>The capacity of DotNext's queue of rounds for one member. It would count a full queue as a failure.</summary>
    public const int QueuedRoundsMax = 1 << 16;

    private const int BacklogCheckRounds = QueuedRoundsMax / 4;

    private readonly ConcurrentDictionary<EndPoint, MemberReplicator> _members = new();
    private long _latestRound;
    private long _latestRead;
    private long _signaledRead;

    /// <summary>The log.</summary>
    public NodeLog Log => log;

    /// <summary>The term.</summary>
    public long Term => term;

    /// <summary>The server's clock.</summary>
    public Func<MonoTime> Clock => clock;

    /// <inheritdoc cref="Raft.ConsensusOptions.ElectionTimeout"/>
    public Duration ElectionTimeout => options.ElectionTimeout;

    /// <inheritdoc cref="Raft.ConsensusOptions.HeartbeatInterval"/>
    public Duration HeartbeatInterval => options.HeartbeatInterval;

    /// <summary>Returns the members that the node uses, including this server if it is one.</summary>
    public required Func<IEnumerable<IRaftClusterMember>> Members { get; init; }

    /// <summary>
    /// Returns whether the log has the stored member list. A deposed leader may have a later one from an advertisement, by which
    /// its old responses could make a majority.
    /// </summary>
    public required Func<bool> HasLoggedMembers { get; init; }

    /// <summary>Makes DotNext begin a round without waiting for the next heartbeat.</summary>
    public required Action RequestReplicationRound { get; init; }

    /// <summary>Signals the server that entries are committed or reads are confirmed.</summary>
    public required Action Wake { get; init; }

    /// <summary>Stops the server, for an error in a task that nothing awaits.</summary>
    public required Action<Exception> Fail { get; init; }

    /// <summary>Called when a member has responded with a higher term.</summary>
    public required Action<long> HigherTermSeen { get; init; }

    /// <summary>The number of the latest round that any member has entered.</summary>
    public long LatestRound => Volatile.Read(ref _latestRound);

    /// <summary>The number of the latest read.</summary>
    public long LatestRead => Volatile.Read(ref _latestRead);

    /// <summary>The replicators of the members that the node uses.</summary>
    public IEnumerable<MemberReplicator> InUse =>
        Members().Select(member => _members.GetValueOrDefault(member.EndPoint)).OfType<MemberReplicator>();

    /// <summary>The largest index that a majority of the members has on disk.</summary>
    public long MajorityIndex => ReachedByMajority(log.DurableIndex, static member => member.Progress.Match);

    /// <summary>The latest read after which a majority has received a request, and has responded in this term.</summary>
    public long ConfirmedRead => ReachedByMajority(LatestRead, static member => member.ConfirmedRead);

    /// <summary>Creates the replicator of a member. Must be called between two rounds.</summary>
    public MemberReplicator Add(IRaftClusterMember member)
    {
        MemberReplicator replicator = new(member, this);
        _members[member.EndPoint] = replicator;
        return replicator;
    }

    /// <summary>Discards the progress of a former member.</summary>
    public void Remove(EndPoint member) => _members.TryRemove(member, out _);

    /// <summary>Returns a member's progress; <see langword="null"/> if it has no replicator.</summary>
    public MemberProgress? ProgressOf(EndPoint member) => _members.GetValueOrDefault(member)?.Progress;

    /// <summary>
    /// Records that a member has reached a round. Returns false if another one has reached a later round, so that it has ended.
    /// </summary>
    public bool EnterRound(long round)
    {
        // No member skips a number, so it reaches a round only after the previous one was recorded.
        long latest = Interlocked.CompareExchange(ref _latestRound, round, round - 1);
        if (latest < round && round % BacklogCheckRounds == 0)
        {
            foreach (MemberReplicator member in _members.Values)
            {
                member.CancelIfBehind(round, QueuedRoundsMax / 2);
            }
        }

        return round >= latest;
    }

    /// <summary>Returns the number of a new read.</summary>
    public long BeginRead() => Interlocked.Increment(ref _latestRead);

    /// <summary>Commits the entries and signals the reads that a majority has acknowledged by now.</summary>
    public void CountResponses()
    {
        bool hasCommitted = log.CommitAsLeader(this);
        long read = ConfirmedRead;
        long signaledBefore = Interlocked.Exchange(ref _signaledRead, read);
        if (read > signaledBefore || hasCommitted)
        {
            Wake();
        }
    }

    private long ReachedByMajority(long local, Func<MemberReplicator, long> remote)
    {
        List<long> values = [];
        foreach (IRaftClusterMember member in Members())
        {
            long reached = _members.TryGetValue(member.EndPoint, out MemberReplicator? replicator) ? remote(replicator) : 0;
            values.Add(member.IsRemote ? reached : local);
        }

        values.Sort();
        return values.Count == 0 ? 0 : values[(values.Count - 1) / 2];
    }
}
