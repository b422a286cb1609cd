using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a leader commits an entry of its term in the same step in which it learns that a majority of its voters
/// has the entry on disk (dissertation §3.6.2). Without this check a delay would be hard to see, because later entries
/// commit the earlier one, too.
/// </summary>
/// <param name="clock">Returns a server's clock, by its number.</param>
internal sealed class CommitsOwed(Func<int, MonoTime> clock) : IChecker
{
    private readonly PerServer<Leader?> _leaders = new(_ => null);

    /// <inheritdoc/>
    public string Name => "commits-owed";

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
            && Senders.Has(leader.Status.Configuration, envelope))
        {
            leader.Hear(reply, envelope.FromDisk);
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
            leader = _leaders[observation.Server] = new Leader(observation.Disk) { HeardAt = clock(observation.Server) };
        }

        leader.Stand(observation);
        Require(observation.Server, leader);
    }

    private void Require(int server, Leader leader)
    {
        ref readonly RaftStatus status = ref leader.Status;
        bool isNews = leader.TryAdvance(out LogIndex reached);
        HasJudged |= isNews;
        if (isNews && reached > status.Commit && reached <= leader.Log.LastIndex && leader.Log.TermAt(reached) == status.Term)
        {
            throw new ViolationException(Name, $"server {server} leads term {status.Term} and knows that a majority has its log "
                + $"up to {reached}, but has committed it only up to {status.Commit}");
        }
    }

    private sealed class Leader(DiskId disk)
    {
        // Each membership of a server has its own entry, because replies of an earlier one can arrive at any time.
        private readonly Lookup<(ServerId Id, DiskId Disk, LogIndex AddedAt), LogIndex> _matches = new();
        private readonly List<ulong> _ends = [];
        private KeptStatus _kept = KeptStatus.Default;
        private LogIndex _reached;
        private bool _hasNews;

        public DiskId Disk { get; } = disk;

        /// <summary>The status at the last observation.</summary>
        public ref readonly RaftStatus Status => ref _kept.Value;

        public ReplicaLog Log { get; private set; } = new();

        /// <summary>When the leader last received a message.</summary>
        public MonoTime HeardAt { get; set; }

        /// <summary>
        /// Records an observation. A configuration change can turn the servers that have an entry into a majority. No
        /// response completed that majority, so no commit is expected for it.
        /// </summary>
        public void Stand(in ServerObservation seen)
        {
            bool isSame = seen.Now.ConfigurationIndex == Status.ConfigurationIndex;
            _hasNews |= seen.Now.DurableIndex != Status.DurableIndex;
            (_kept, Log) = (seen.Kept, seen.Log);
            if (!isSame)
            {
                (_reached, _hasNews) = (Reach(), false);
            }
        }

        /// <summary>Returns whether a majority has more of the log on disk than at the last call.</summary>
        public bool TryAdvance(out LogIndex reached)
        {
            LogIndex before = _reached;
            reached = _reached = _hasNews ? Reach() : before;
            _hasNews = false;
            return reached > before;
        }

        public void Hear(in RaftMessage reply, DiskId from)
        {
            if (!_matches.TryFind((reply.From, from, reply.AddedAt), out LogIndex known) || known < reply.Index)
            {
                _matches[(reply.From, from, reply.AddedAt)] = reply.Index;
                _hasNews = true;
            }
        }

        // Returns the last index that a majority of the voters of the latest configuration has on disk.
        private LogIndex Reach()
        {
            _ends.Clear();
            foreach (ref readonly ConfiguredServer member in Status.Configuration.Servers)
            {
                if (member.Suffrage == Suffrage.Voter)
                {
                    _ends.Add((member.Id == Status.Self ? Status.DurableIndex : MatchOf(member)).Value);
                }
            }

            _ends.Sort();
            return _ends.Count == 0 ? LogIndex.Zero : new(_ends[(_ends.Count - 1) / 2]);
        }

        // Ignores what a server acknowledged before it was removed and added again: that was about an earlier log.
        private LogIndex MatchOf(in ConfiguredServer member) =>
            _matches.TryFind((member.Id, member.Disk, member.AddedAt), out LogIndex known) ? known : LogIndex.Zero;
    }
}
