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
internal sealed class MemberReplicators(GatedLog log, long term, ServerOptions options, Func<MonoTime> clock)
{
    /// <summary>The capacity of DotNext's queue of rounds for one member. It would count a full queue as a failure.</summary>
    public const int QueuedRoundsMax = 1 << 16;

    private const int BacklogCheckRounds = QueuedRoundsMax / 4;

    private readonly ConcurrentDictionary<EndPoint, MemberReplicator> _members = new();
    private long _latestRound;
    private long _latestRead;
    private TaskCompletionSource? _readSignal;

    /// <summary>The log.</summary>
    public GatedLog Log => log;

    /// <summary>The term.</summary>
    public long Term => term;

    /// <summary>The server's clock.</summary>
    public Func<MonoTime> Clock => clock;

    /// <inheritdoc cref="ServerOptions.ElectionTimeout"/>
    public Duration ElectionTimeout => options.ElectionTimeout;

    /// <inheritdoc cref="ServerOptions.HeartbeatInterval"/>
    public Duration HeartbeatInterval => options.HeartbeatInterval;

    /// <summary>The size limits of a message.</summary>
    public AppendLimits Limits => AppendLimits.Of(options);

    /// <summary>Returns the members that the node uses, including this server if it is one.</summary>
    public required Func<IEnumerable<IRaftClusterMember>> Members { get; init; }

    /// <summary>Makes DotNext begin a round without waiting for the next heartbeat.</summary>
    public required Action RequestReplicationRound { get; init; }

    /// <summary>Called when a member has responded with a higher term.</summary>
    public required Action<long> HigherTermSeen { get; init; }

    /// <summary>The number of the latest round that any member has entered.</summary>
    public long LatestRound => Volatile.Read(ref _latestRound);

    /// <summary>The number of the latest call of <see cref="ConfirmLeadershipAsync"/>.</summary>
    public long LatestRead => Volatile.Read(ref _latestRead);

    /// <summary>The largest index that a majority of the members has.</summary>
    public long MajorityIndex => ReachedByMajority(log.LastEntryIndex, static member => member.Progress.Match);

    /// <summary>Creates the replicator of a member. Must be called between two rounds.</summary>
    public MemberReplicator Add(IRaftClusterMember member) => _members[member.EndPoint] = new(member, this);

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

    /// <summary>
    /// Waits until a majority has responded in this term to requests that were sent after this call (dissertation §6.4). Only
    /// one call may be in progress.
    /// </summary>
    public async Task ConfirmLeadershipAsync(CancellationToken token)
    {
        long read = Interlocked.Increment(ref _latestRead);
        RequestReplicationRound();
        while (true)
        {
            TaskCompletionSource signal = new(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref _readSignal, signal);
            if (ReachedByMajority(read, static member => member.ConfirmedRead) >= read)
            {
                return;
            }

            // A change of the members can also complete a majority, and DotNext raises no event once it has taken effect.
            await signal.Task.WaitAsync(HeartbeatInterval.ToTimeSpan(), token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            token.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Makes <see cref="ConfirmLeadershipAsync"/> count the responses again.</summary>
    public void SignalReads() => Volatile.Read(ref _readSignal)?.TrySetResult();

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
