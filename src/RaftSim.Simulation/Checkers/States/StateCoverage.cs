using RaftSim.Raft;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.States;

/// <summary>
/// Tracks state coverage: which <see cref="SimState"/> values a world has reached. It observes the world like a checker but
/// reports no violations; instead, a campaign reports the states that it has never reached.
/// </summary>
/// <param name="servers">The number of servers.</param>
/// <param name="now">Returns the time since the start of the world.</param>
/// <param name="inspect">Returns the current state of a leader. By default, only autopilot events are used.</param>
/// <remarks>This file tracks the per-server state. Each of the other files detects the states of one topic.</remarks>
internal sealed partial class StateCoverage(
    int servers, Func<Duration> now, Func<int, LiveServerState>? inspect = null) : IBuiltInChecker
{
    private readonly bool[] _reached = new bool[StatesReached.All.Length];
    private readonly TrackedNode[] _nodes = [.. Enumerable.Range(0, servers).Select(_ => new TrackedNode())];

    /// <inheritdoc/>
    public string Name => "states";

    /// <inheritdoc/>
    public bool ObservesClones => false;

    /// <summary>The states reached so far.</summary>
    public StatesReached Reached
    {
        get
        {
            StatesReached reached = default;
            foreach (SimState state in StatesReached.All)
            {
                if (_reached[(int)state])
                {
                    reached = reached.With(state);
                }
            }

            return reached;
        }
    }

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners)
    {
        listeners.DiskOperationEnded += OnDiskOperation;
        listeners.FaultTriggered += OnTriggeredFault;
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        TrackedNode node = _nodes[observation.Server];
        RaftChanges changes = observation.Changes;
        if (node.Incarnation != observation.Incarnation)
        {
            OnStarted(node, observation);
        }
        else
        {
            if (observation.ChangedFrom <= node.LastIndex)
            {
                OnTruncated(node, observation);
            }

            if (observation.Now.LogStart.Index != node.LogStart)
            {
                Mark(SimState.LogEmptied, observation.Now.LogStart.Index == node.LastIndex);
            }

            if ((changes & RaftChanges.Appended) != RaftChanges.None)
            {
                ObserveAppend(node, observation);
            }

            if ((changes & RaftChanges.Commit) != RaftChanges.None)
            {
                ObserveCommit(node, observation);
            }
        }

        if ((changes & (RaftChanges.Role | RaftChanges.Term | RaftChanges.Vote | RaftChanges.Leader)) != RaftChanges.None)
        {
            ObserveElection(node, observation);
        }

        if ((changes & RaftChanges.Configuration) != RaftChanges.None)
        {
            ObserveConfiguration(observation);
        }

        if ((changes & RaftChanges.Transfer) != RaftChanges.None)
        {
            ObserveTransfer(node, observation);
        }

        node.Update(observation);
    }

    private void Mark(SimState state) => _reached[(int)state] = true;

    private void Mark(SimState state, bool isReached) => _reached[(int)state] |= isReached;

    private TrackedNode? Find(ServerId id)
    {
        foreach (TrackedNode node in _nodes)
        {
            if (node.Self == id)
            {
                return node;
            }
        }

        return null;
    }

    // A server's state as of its last step. While the server is down, this is the last step before it stopped.
    private sealed class TrackedNode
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

        public LogIndex DurableIndex { get; private set; }

        public LogIndex Commit { get; private set; }

        /// <summary>Whether the server began this incarnation with an empty log.</summary>
        public bool StartedEmpty { get; set; }

        /// <summary>The last term that the server led, the incarnation in which it did, and from when to when.</summary>
        public Term LedTerm { get; set; }

        public int LedIncarnation { get; set; }

        public Duration LedFrom { get; set; }

        public Duration LedTo { get; set; }

        /// <summary>The last term in which the server sent a granted vote to another server.</summary>
        public Term VoteSentTerm { get; set; }

        /// <summary>When the server last received a heartbeat response.</summary>
        public Duration LastAckAt { get; set; }

        /// <summary>
        /// The last snapshot that the server has begun to fetch, its source, and the last chunk that was requested.
        /// </summary>
        public LogIndex FetchIndex { get; set; }

        public ServerId FetchedFrom { get; set; }

        public ulong LastChunk { get; set; }

        /// <summary>The number of pending requests on the server.</summary>
        public int PendingRequests { get; set; }

        /// <summary>Whether the disk has unsynced directory changes.</summary>
        public bool HasUnsyncedDirectory { get; set; }

        public bool IsLeader => IsUp && Role == RaftRole.Leader;

        public void Update(in ServerObservation step)
        {
            RaftChanges changes = step.Changes;
            if (Incarnation != step.Incarnation || !IsUp)
            {
                changes = (RaftChanges)(-1);
                Incarnation = step.Incarnation;
                IsUp = true;
                Self = step.Now.Self;
                Disk = step.Disk;
                Log = step.Log;
            }

            LastIndex = step.Now.LastIndex;
            LastTerm = step.Now.LastTerm;
            LogStart = step.Now.LogStart.Index;
            DurableIndex = step.Now.DurableIndex;
            Commit = step.Now.Commit;
            if ((changes & ~(RaftChanges.Appended | RaftChanges.Commit)) == RaftChanges.None)
            {
                return;
            }

            Role = step.Now.Role;
            Term = step.Now.Term;
            Vote = step.Now.Vote;
            Leader = step.Now.Leader;
            Configuration = step.Now.Configuration;
            ConfigurationIndex = step.Now.ConfigurationIndex;
            TransferTarget = step.Now.TransferTarget;
        }
    }
}
