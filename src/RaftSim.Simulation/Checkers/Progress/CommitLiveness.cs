using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a leader commits an entry of its term in the same step in which it learns that a majority of its voters
/// has the entry on disk (dissertation §3.6.2). Without this check a delay would be hard to see, because later entries
/// commit the earlier one, too.
/// </summary>
/// <param name="clock">Returns a server's clock, by its number.</param>
internal sealed class CommitLiveness(Func<int, MonoTime> clock) : IBuiltInChecker
{
    private readonly PerServer<Leader?> _leaders = new(_ => null);

    /// <inheritdoc/>
    public string Name => "commits-owed";

    /// <inheritdoc/>
    public bool ObservesClones => false;

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Stopped(int server) => _leaders[server] = null;

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        if (_leaders[server] is not { } leader)
        {
            return;
        }

        MonoTime at = clock(server);
        if (at > leader.HeardAt)
        {
            // The step of the last response is over, so the last observed status is the result of that step.
            Require(server, leader);
        }

        leader.HeardAt = at;
        if (envelope.Message is { Kind: ServerMessageKind.Raft, Raft: { Kind: RaftMessageKind.AppendReply, Reject: false } reply }
            && reply.Term == leader.Status.Term && (envelope.ToDisk.IsNone || envelope.ToDisk == leader.Disk)
            && Senders.IsMember(leader.Status.Configuration, envelope))
        {
            leader.RecordMatch(reply, envelope.FromDisk);
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        ref readonly RaftStatus now = ref observation.Now;
        if (now.Role != RaftRole.Leader)
        {
            _leaders[observation.Server] = null;
            return;
        }

        if (_leaders[observation.Server] is not { } leader || leader.Status.Term != now.Term)
        {
            leader = new Leader(observation.Disk) { HeardAt = clock(observation.Server) };
            _leaders[observation.Server] = leader;
        }

        leader.Update(observation);
        Require(observation.Server, leader);
    }

    private void Require(int server, Leader leader)
    {
        ref readonly RaftStatus status = ref leader.Status;
        bool hasAdvanced = leader.TryAdvance(out LogIndex quorumIndex);
        HasJudged |= hasAdvanced;
        if (hasAdvanced && quorumIndex > status.Commit && quorumIndex <= leader.Log.LastIndex
            && leader.Log.TermAt(quorumIndex) == status.Term)
        {
            throw new ViolationException(Name, $"server {server} leads term {status.Term} and knows that a majority has its log "
                + $"up to {quorumIndex}, but has committed it only up to {status.Commit}");
        }
    }

    private sealed class Leader(DiskId disk)
    {
        // Each membership of a server has its own entry, because replies of an earlier one can arrive at any time.
        private readonly Lookup<(ServerId Id, DiskId Disk, LogIndex AddedAt), LogIndex> _matches = new();
        private readonly List<ulong> _matchIndexes = [];
        private SharedStatus _lastStatus = SharedStatus.Default;
        private LogIndex _quorumIndex;
        private bool _isDirty;

        public DiskId Disk { get; } = disk;

        /// <summary>The status at the last observation.</summary>
        public ref readonly RaftStatus Status => ref _lastStatus.Value;

        public ReplicaLog Log { get; private set; } = new();

        /// <summary>When the leader last received a message.</summary>
        public MonoTime HeardAt { get; set; }

        /// <summary>
        /// Records an observation. A configuration change can turn the servers that have an entry into a majority. No
        /// response completed that majority, so no commit is expected for it.
        /// </summary>
        public void Update(in ServerObservation observation)
        {
            bool isSame = observation.Now.ConfigurationIndex == Status.ConfigurationIndex;
            _isDirty |= observation.Now.DurableIndex != Status.DurableIndex;
            _lastStatus = observation.SharedNow;
            Log = observation.Log;
            if (!isSame)
            {
                _quorumIndex = QuorumIndex();
                _isDirty = false;
            }
        }

        /// <summary>Returns whether a majority has more of the log on disk than at the last call.</summary>
        public bool TryAdvance(out LogIndex quorumIndex)
        {
            LogIndex before = _quorumIndex;
            if (_isDirty)
            {
                _quorumIndex = QuorumIndex();
                _isDirty = false;
            }

            quorumIndex = _quorumIndex;
            return quorumIndex > before;
        }

        public void RecordMatch(in RaftMessage reply, DiskId from)
        {
            if (!_matches.TryFind((reply.From, from, reply.AddedAt), out LogIndex match) || match < reply.Index)
            {
                _matches[(reply.From, from, reply.AddedAt)] = reply.Index;
                _isDirty = true;
            }
        }

        // Returns the last index that a majority of the voters of the latest configuration has on disk.
        private LogIndex QuorumIndex()
        {
            _matchIndexes.Clear();
            foreach (ref readonly ConfiguredServer member in Status.Configuration.Servers)
            {
                if (member.Suffrage == Suffrage.Voter)
                {
                    _matchIndexes.Add((member.Id == Status.Self ? Status.DurableIndex : MatchOf(member)).Value);
                }
            }

            _matchIndexes.Sort();
            return _matchIndexes.Count == 0 ? LogIndex.Zero : new(_matchIndexes[(_matchIndexes.Count - 1) / 2]);
        }

        // Ignores what a server acknowledged before it was removed and added again: that was about an earlier log.
        private LogIndex MatchOf(in ConfiguredServer member) =>
            _matches.TryFind((member.Id, member.Disk, member.AddedAt), out LogIndex match) ? match : LogIndex.Zero;
    }
}
