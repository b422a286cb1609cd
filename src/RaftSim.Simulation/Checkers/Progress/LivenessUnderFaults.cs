using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that the cluster makes progress even during faults. Something must be committed within a bound while one server
/// exchanges messages with a majority of its voters, has a log at least as up to date as theirs, and all of them are up,
/// fault-free and have working disks. These servers need no others, so no other server may stop them (Howard and Abraham,
/// "Raft does not guarantee liveness in the face of network faults", 2020).
/// </summary>
/// <param name="world">
/// The world, in which clients must be sending writes. If there is a leader, the bound starts at
/// the third write that a server of that majority received.
/// </param>
internal sealed class LivenessUnderFaults(IReadOnlyWorld world)
{
    public const string Name = "liveness-under-faults";

    // The number of pairs grows quadratically, so worlds of many servers are not checked.
    private const int ServersMax = 15;

    // One or two in-flight writes may be lost when the leader changes.
    private const int WritesRequired = 3;

    private static readonly Duration _pollInterval = Duration.Milliseconds(100);

    private readonly long[] _reachableSince = new long[world.ServerCount * world.ServerCount];
    private readonly ulong[] _durable = new ulong[world.ServerCount];
    private readonly long[] _stableSince = new long[world.ServerCount];
    private readonly long[] _leaderSince = new long[world.ServerCount];
    private readonly int[] _writes = new int[world.ServerCount];
    private readonly long[] _pendingSince = new long[world.ServerCount];
    private readonly ulong[] _slowest = new ulong[world.ServerCount];
    private readonly long[] _caughtUpAt = new long[world.ServerCount];
    private readonly long[] _followedAt = new long[world.ServerCount];
    private readonly Quorum[] _quorums = new Quorum[world.ServerCount];
    private readonly Duration _bound =
        world.Servers.Max(static server => server.Options.ElectionTimeout) * RecoveryDelays.ElectionTimeouts;
    private Term _newestTerm = world.Servers.Max(static server => server.Status.Term);
    private long _newestTermAt;
    private ulong _progress;
    private (int Leader, int Incarnation, LogIndex ConfigurationIndex, Configuration Configuration)? _progressOf;
    private LogIndex _committed;
    private long _progressAt;

    // When a leader last had nothing to do. While there is no leader, the time counts from then.
    private long _idleAt;
    private long _nextPollAt;
    private long _lastPollAt;

    // When the network last lost or delayed too many messages for an election to be certain. Nothing is known of the
    // time before this checker was created, in which a script may have run.
    private long _unreliableAt = world.Now.Nanos;
    private int _requests = world.Requests.Count;

    /// <summary>Whether a majority was fault-free for a whole bound in which it had something to commit.</summary>
    public bool HasChecked { get; private set; }

    /// <summary>Whether a server could exchange messages with a leader for a whole bound.</summary>
    public bool HasCheckedFollowers { get; private set; }

    /// <summary>Whether a leader was protected from being deposed.</summary>
    public bool HasCheckedLeaders { get; private set; }

    /// <summary>Whether all three conditions above were exercised.</summary>
    public bool HasCheckedAll => HasChecked && HasCheckedFollowers && HasCheckedLeaders;

    /// <summary>
    /// Checks the world, if the poll interval has elapsed. Must be called before anything happens at <paramref name="now"/>.
    /// </summary>
    public void Poll(long now)
    {
        if (now < _nextPollAt || !IsApplicable)
        {
            if (!IsApplicable)
            {
                _unreliableAt = now;
            }

            return;
        }

        _nextPollAt = now + _pollInterval.Nanos;
        CountWrites(now);
        _lastPollAt = now;
        RecordProgress(now);
        bool hasLeader = world.Leader is not null;
        if (hasLeader && IsIdle(world.Status(world.Leader!.Value)))
        {
            _idleAt = now;
        }

        foreach (SimServer server in world.Servers)
        {
            long reached = StableSince(server, now);
            if (server.Number == world.Leader)
            {
                long led = Math.Max(reached, _leaderSince[server.Number]);
                HasCheckedLeaders |= server.TransferTerm != server.Status.Term
                    && now - led > (server.Options.ElectionTimeout * 2).Nanos;
                RequireFollowers(server, led, now);
            }

            long stable = Math.Max(reached, _caughtUpAt[server.Number]);
            HasChecked |= now - reached >= _bound.Nanos && _progressAt > reached;
            long waiting = hasLeader ? PendingSince(server, now) : Math.Max(_progressAt, _idleAt);
            long since = Math.Max(stable, waiting);
            if (now - since >= _bound.Nanos)
            {
                throw new ViolationException(Name, $"for {_bound.Rounded()} nothing was committed, although all that time server "
                    + $"{server.Number} reached a majority with logs no newer than its own: {world.DescribeServers()}");
            }
        }
    }

    /// <summary>
    /// Checks an observation: a leader followed by a fault-free majority must not be deposed by a server that was not already
    /// in a newer term (§4.2.3, §9.6), unless the leader itself has started a leadership transfer. The new leader must first
    /// be known, because a server that has just learned that it could win an election goes on to hold it.
    /// </summary>
    public void Observe(in ServerObservation observed)
    {
        long now = world.Now.Nanos;
        if (observed.Now.Term > _newestTerm)
        {
            _newestTerm = observed.Now.Term;
            _newestTermAt = now;
        }

        if (observed.BecameLeader)
        {
            _leaderSince[observed.Server] = now;
        }

        if (!IsApplicable || observed.Before.Role != RaftRole.Leader || observed.Now.Term == observed.Before.Term
            || world.At(observed.Server).TransferTerm == observed.Before.Term)
        {
            return;
        }

        SimServer server = world.Servers[observed.Server];
        long stable =
            Math.Max(StableSince(server, now), _leaderSince[observed.Server]) + (server.Options.ElectionTimeout * 2).Nanos;
        if (_newestTermAt >= stable)
        {
            throw new ViolationException(
                "leaders-stay", $"server {observed.Server} led term {observed.Before.Term} and reached a "
                + $"majority, but was deposed by term {_newestTerm}, which another server started in the meantime: "
                + $"{world.DescribeServers()}");
        }
    }

    // Requires that no server is left out: a fault-free voter that exchanges messages with a leader must follow it, too,
    // within the bound, if a majority follows that leader.
    private void RequireFollowers(SimServer leader, long stable, long now)
    {
        foreach (SimServer other in world.Servers)
        {
            ref long followed = ref _followedAt[other.Number];
            if (other.Status.Leader == leader.Status.Self && other.Status.Term == leader.Status.Term)
            {
                followed = now;
            }

            long reached = ReachableSince(leader.Number, other.Number);
            HasCheckedFollowers |= other != leader && now - Math.Max(reached, stable) >= _bound.Nanos;
            if (other != leader && now - Math.Max(followed, Math.Max(reached, stable)) >= _bound.Nanos)
            {
                throw new ViolationException("all-follow", $"for {_bound.Rounded()} server {leader.Number} led and reached "
                    + $"server {other.Number}, which does not follow it: {world.DescribeServers()}");
            }
        }
    }

    private bool IsApplicable => world.ServerCount <= ServersMax && IsReliableEnough(world.Network.Options);

    private static bool IsIdle(in RaftStatus leader) => leader.Commit == leader.LastIndex && leader.LastTerm == leader.Term;

    // Progress is a commit, or a longer log on the disks of a majority of the leader's voters. The latter counts because a
    // new leader must replicate a backlog before it can commit anything of its own term.
    private void RecordProgress(long now)
    {
        SimServer? leader = world.Leader is int number ? world.At(number) : null;
        Configuration? configuration = leader?.Status.Configuration;
        int count = 0;
        foreach (SimServer server in world.Servers)
        {
            if (configuration is null ? world.IsPresent(server.Number) : IsVoter(configuration, server))
            {
                _durable[count++] = server.Status.DurableIndex.Value;
            }
        }

        Array.Sort(_durable, 0, count);
        ulong progress = world.Committed.Value;
        if (count > 0)
        {
            progress += _durable[(count - 1) / 2];
        }

        (int, int, LogIndex, Configuration)? progressOf =
            leader is null ? null : (leader.Number, leader.Incarnation, leader.Status.ConfigurationIndex, configuration!);
        if (progressOf != _progressOf)
        {
            // The leader or the voters have changed, so the values cannot be compared.
            bool hasCommitted = world.Committed > _committed;
            _progressOf = progressOf;
            _progress = hasCommitted ? 0 : progress;
        }

        _committed = world.Committed;
        if (progress > _progress)
        {
            _progress = progress;
            _progressAt = now;
            Array.Clear(_writes);
        }
    }

    // Counts the writes that each server could commit. A write counts only if the receiving server belongs to the majority
    // that needs no others.
    private void CountWrites(long now)
    {
        for (; _requests < world.Requests.Count; _requests++)
        {
            SimRequest request = world.Requests[_requests];

            // The first key waits for a member whose version is not known.
            if (request.Request is not ProposeRequest { Key: null } || world.IsClone(request.Server))
            {
                continue;
            }

            foreach (SimServer server in world.Servers)
            {
                if (ReachableSince(server.Number, request.Server) >= _lastPollAt)
                {
                    continue;
                }

                _writes[server.Number]++;
                if (_writes[server.Number] == WritesRequired)
                {
                    _pendingSince[server.Number] = now;
                }
            }
        }
    }

    private ref long ReachableSince(int server, int other) => ref _reachableSince[(server * world.ServerCount) + other];

    private long PendingSince(SimServer server, long now) =>
        _writes[server.Number] >= WritesRequired ? _pendingSince[server.Number] : now;

    // Returns since when a majority of voters, including the server itself, has been fault-free and in contact with the
    // server; the current time if there is no such majority.
    private long StableSince(SimServer server, long now)
    {
        // On DotNext, an election during a change needs a majority of both the committed and the latest configuration.
        Configuration configuration = server.Status.Configuration;
        Configuration latest =
            world.Leader is null ? world.Options.Engine.LatestConfiguration(server).Configuration : configuration;
        int count = 0;
        ulong slowest = ulong.MaxValue;
        foreach (SimServer other in world.Servers)
        {
            ref long since = ref ReachableSince(server.Number, other.Number);
            bool isEligible = IsVoter(configuration, other) && IsVoter(latest, other) && IsFaultFree(other, now)
                && (other == server || (Reaches(server, other) && Reaches(other, server) && IsUpToDate(server, other)));
            since = isEligible ? Math.Max(since, other.DisturbedAt) : now;
            if (isEligible || other == server)
            {
                _stableSince[count++] = since;
                slowest = Math.Min(slowest, other.Status.DurableIndex.Value);
            }
        }

        int majority = Math.Max(ReferenceRules.Majority(configuration), ReferenceRules.Majority(latest));
        ref Quorum quorum = ref _quorums[server.Number];
        quorum = quorum.Resize(majority, now);
        RecordCatchUp(server, slowest, now);
        if (count < majority || configuration.VoterCount == 0)
        {
            return now;
        }

        Span<long> stable = _stableSince.AsSpan(0, count);
        stable.Sort();
        long own = ReachableSince(server.Number, server.Number);
        return Math.Max(Math.Max(own, _unreliableAt), quorum.MajoritySince(stable));
    }

    // Records the progress of the slowest server of the majority. It may have a lot to catch up on, in small steps, before
    // more entries are on a majority of disks.
    private void RecordCatchUp(SimServer server, ulong slowest, long now)
    {
        if (slowest > _slowest[server.Number])
        {
            _caughtUpAt[server.Number] = now;
        }

        _slowest[server.Number] = slowest;
    }

    private static bool IsVoter(Configuration configuration, SimServer server) =>
        configuration.TryFind(server.Status.Self, out ConfiguredServer member)
        && member.Suffrage == Suffrage.Voter
        && member.Disk == server.DiskId
        && member.Address == server.Options.Address;

    private static bool IsFaultFree(SimServer server, long now) => server is
        {
            IsUp: true, IsObserved: true, GrayFailures: 0, DiskSlowdown: 1, PendingLoss: PendingDiskLoss.None, CrashAtIo: 0,
            Disk.IsFull: false,
        }
        && server.StepMean == Duration.Zero
        && server.DiskStall == Duration.Zero
        && server.DisturbedAt <= now;

    private bool Reaches(SimServer from, SimServer to) =>
        !world.Network.IsRuleInEffect && !world.Network.IsBlocked(from.Number, to.Number);

    private static bool IsUpToDate(SimServer server, SimServer other) => server.Status.LastTerm > other.Status.LastTerm
        || (server.Status.LastTerm == other.Status.LastTerm && server.Status.LastIndex >= other.Status.LastIndex);

    // The size of a majority, and since when it has been one. When a server is removed, fewer servers may be a
    // majority, but only from then on. The larger number was a majority before, too.
    private readonly record struct Quorum(int Size, long Since, int SizeBefore, long SinceBefore)
    {
        public Quorum Resize(int size, long now)
        {
            if (size < Size)
            {
                return new(size, now, Size, Since);
            }

            long earliest = SizeBefore > 0 ? SinceBefore : Since;
            return size >= SizeBefore ? new(size, earliest, 0, 0) : this with { Size = size };
        }

        /// <summary>
        /// Returns since when there has been a majority, given the times since which servers are fault-free, the earliest
        /// first.
        /// </summary>
        public long MajoritySince(ReadOnlySpan<long> stable)
        {
            long since = Math.Max(stable[Size - 1], Since);
            return SizeBefore == 0 || stable.Length < SizeBefore
                ? since
                : Math.Min(since, Math.Max(stable[SizeBefore - 1], SinceBefore));
        }
    }

    // With more loss or delay than this, an election may fail any number of times.
    private static bool IsReliableEnough(LinkOptions options) =>
        options is { DropPerMille: <= 12, SlowPerMille: <= 8, CorruptPerMille: <= 1 };
}
