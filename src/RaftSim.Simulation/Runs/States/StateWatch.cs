using RaftSim.Raft;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.States;

/// <summary>
/// Tracks state coverage: which <see cref="SimState"/> values a world has reached. It observes the world like a checker but
/// reports no violations; instead, a campaign reports the states that it has never reached.
/// </summary>
/// <param name="servers">The number of servers.</param>
/// <param name="now">Returns the time since the start of the world.</param>
/// <param name="look">Returns the current state of a leader. By default, only autopilot events are used.</param>
/// <remarks>This file tracks the per-server state. Each of the other files detects the states of one topic.</remarks>
internal sealed partial class StateWatch(int servers, Func<Duration> now, Func<int, ServerSight>? look = null) : IChecker
{
    private readonly bool[] _reached = new bool[StatesReached.All.Length];
    private readonly Seat[] _seats = [.. Enumerable.Range(0, servers).Select(_ => new Seat())];

    /// <inheritdoc/>
    public string Name => "states";

    /// <summary>The states reached so far.</summary>
    public StatesReached Reached
    {
        get
        {
            StatesReached reached = default;
            foreach (SimState state in StatesReached.All)
            {
                reached = _reached[(int)state] ? reached.With(state) : reached;
            }

            return reached;
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        Seat seat = _seats[observation.Server];
        RaftChanges changes = observation.Changes;
        if (seat.Incarnation != observation.Incarnation)
        {
            Starts(seat, observation);
        }
        else
        {
            if (observation.ChangedFrom <= seat.LastIndex)
            {
                EndLost(seat, observation);
            }

            if (observation.Now.LogStart.Index != seat.LogStart)
            {
                Mark(SimState.LogEmptied, observation.Now.LogStart.Index == seat.LastIndex);
            }

            if ((changes & RaftChanges.Appended) != RaftChanges.None)
            {
                LookAtAppended(seat, observation);
            }

            if ((changes & RaftChanges.Commit) != RaftChanges.None)
            {
                LookAtCommit(seat, observation);
            }
        }

        if ((changes & (RaftChanges.Role | RaftChanges.Term | RaftChanges.Vote | RaftChanges.Leader)) != RaftChanges.None)
        {
            LookAtElection(seat, observation);
        }

        if ((changes & RaftChanges.Configuration) != RaftChanges.None)
        {
            LookAtConfiguration(observation);
        }

        if ((changes & RaftChanges.Transfer) != RaftChanges.None)
        {
            LookAtTransfer(seat, observation);
        }

        seat.Remember(observation);
    }

    private void Mark(SimState state) => _reached[(int)state] = true;

    private void Mark(SimState state, bool isReached) => _reached[(int)state] |= isReached;

    private Seat? Find(ServerId id)
    {
        foreach (Seat seat in _seats)
        {
            if (seat.Self == id)
            {
                return seat;
            }
        }

        return null;
    }

    // A server's state as of its last step. While the server is down, this is the last step before it stopped.
    private sealed class Seat
    {
        public bool IsUp { get; set; }

        public int Incarnation { get; set; }

        public DiskId Disk { get; private set; }

        public ServerId Self { get; private set; }

        public RaftRole Role { get; private set; }

        public Term Term { get; private set; }

        public ServerId Vote { get; private set; }

        public ServerId Leader { get; private set; }

        public Configuration Configuration { get; private set; } = Configuration.Empty;

        public LogIndex ConfigurationIndex { get; private set; }

        public ServerId TransferTarget { get; private set; }

        public ReplicaLog Log { get; private set; } = new();

        public LogIndex LastIndex { get; private set; }

        public Term LastTerm { get; private set; }

        public LogIndex LogStart { get; private set; }

        public LogIndex Durable { get; private set; }

        public LogIndex Commit { get; private set; }

        /// <summary>Whether the server began this incarnation with an empty log.</summary>
        public bool BeganEmpty { get; set; }

        /// <summary>The last term that the server led, the incarnation in which it did, and from when to when.</summary>
        public Term Led { get; set; }

        public int LedIn { get; set; }

        public Duration LedFrom { get; set; }

        public Duration LedTo { get; set; }

        /// <summary>The last term in which the server sent a granted vote to another server.</summary>
        public Term VoteTold { get; set; }

        /// <summary>When the server last received a heartbeat response.</summary>
        public Duration HeardAt { get; set; }

        /// <summary>
        /// The last snapshot that the server has begun to fetch, its source, and the last chunk that was requested.
        /// </summary>
        public LogIndex Fetched { get; set; }

        public ServerId FetchedFrom { get; set; }

        public ulong ChunkAsked { get; set; }

        /// <summary>The number of pending requests on the server.</summary>
        public int Open { get; set; }

        /// <summary>Whether the disk has unsynced directory changes.</summary>
        public bool HasNewNames { get; set; }

        public bool Leads => IsUp && Role == RaftRole.Leader;

        public void Remember(in ServerObservation seen)
        {
            RaftChanges changes = seen.Changes;
            if (Incarnation != seen.Incarnation || !IsUp)
            {
                changes = (RaftChanges)(-1);
                Incarnation = seen.Incarnation;
                IsUp = true;
                Self = seen.Now.Self;
                Disk = seen.Disk;
                Log = seen.Log;
            }

            LastIndex = seen.Now.LastIndex;
            LastTerm = seen.Now.LastTerm;
            LogStart = seen.Now.LogStart.Index;
            Durable = seen.Now.DurableIndex;
            Commit = seen.Now.Commit;
            if ((changes & ~(RaftChanges.Appended | RaftChanges.Commit)) == RaftChanges.None)
            {
                return;
            }

            Role = seen.Now.Role;
            Term = seen.Now.Term;
            Vote = seen.Now.Vote;
            Leader = seen.Now.Leader;
            Configuration = seen.Now.Configuration;
            ConfigurationIndex = seen.Now.ConfigurationIndex;
            TransferTarget = seen.Now.TransferTarget;
        }
    }
}
