using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>The current state of a running server, as the world sees it.</summary>
/// <param name="Now">The server's clock.</param>
/// <param name="Wall">The server's wall clock.</param>
/// <param name="Incarnation">The server's incarnation.</param>
/// <param name="FailureTimeout">How long another server may be silent before this one treats it as failed.</param>
/// <param name="State">The latest state of the server's autopilot.</param>
internal readonly record struct LiveServerState(
    MonoTime Now, WallTime Wall, int Incarnation, Duration FailureTimeout, AutopilotState? State)
{
    /// <summary>How long a request may wait on this server.</summary>
    public Duration RequestTimeout { get; init; }

    /// <summary>The interval between autopilot state updates on this server.</summary>
    public Duration StateInterval { get; init; }

    /// <summary>The server's stalls; <see langword="null"/> for none.</summary>
    public ListeningClock? Listening { get; init; }

    /// <summary>Returns the time since an event, without the server's stalls.</summary>
    public Duration ListenedSince(MonoTime time) => Listening?.Elapsed(time, Now) ?? Now - time;
}

/// <summary>
/// Tracks the last response between each pair of servers, based on delivered messages, and when each leader was elected. It
/// never reports a violation.
/// </summary>
/// <param name="viewOf">Returns the current state of a running server, by its number.</param>
/// <param name="stateOf">
/// Returns the state that a leader's autopilot would use at this moment. <see langword="null"/>: its latest state.
/// </param>
internal sealed class Contacts(Func<int, LiveServerState> viewOf, Func<int, AutopilotState?>? stateOf = null) : IBuiltInChecker
{
    private readonly PerServer<ResponseLog> _responses = new(_ => new ResponseLog());
    private readonly PerServer<(int Incarnation, Term Term, MonoTime Since)?> _leading = new(_ => null);

    /// <inheritdoc/>
    public string Name => "contacts";

    /// <summary>Returns whether an address is that of a clone. Default: none is.</summary>
    public Func<ServerAddress, bool> IsCloneAt { get; init; } = static _ => false;

    /// <summary>Returns the address at which a leader, by its number, expects a server. Default: the configured one.</summary>
    public Func<int, ConfiguredServer, ServerAddress> EffectiveAddress { get; init; } = static (_, server) => server.Address;

    /// <summary>Returns each server's prune delay, by its number; empty if none has one.</summary>
    public Func<IEnumerable<Duration>> PruneDelays { get; init; } = static () => [];

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners)
    {
        listeners.InputTaken += (server, in input) =>
        {
            if (input.Kind == ServerInputKind.Received && server.Node is { IsStarted: true } node)
            {
                Deliver(server.Number, node, input.Envelope, IsCloneAt(input.Envelope.FromAddress));
            }
        };
    }

    /// <summary>Returns the current state of a running server.</summary>
    public LiveServerState ViewOf(int server) => viewOf(server);

    /// <summary>Returns the latest state of a leader's autopilot, updated with the responses received since.</summary>
    public AutopilotState? StateOf(int leader) => stateOf is null ? viewOf(leader).State : stateOf(leader);

    /// <summary>
    /// Records a message delivered to a server. Only a response proves two-way connectivity. Messages from other clusters, or
    /// addressed to an earlier server with another id or disk, do not count as contact.
    /// </summary>
    /// <param name="server">The number of the receiver.</param>
    /// <param name="node">The receiver itself.</param>
    /// <param name="envelope">The message.</param>
    /// <param name="isFromClone">Whether the sender runs on a clone of a server's disk.</param>
    private void Deliver(int server, ServerNode node, in Envelope envelope, bool isFromClone)
    {
        bool isForNode =
            (envelope.To.IsNone || envelope.To == node.Id) && (envelope.ToDisk.IsNone || envelope.ToDisk == node.Disk);
        bool isSameCluster = envelope.Cluster == node.Cluster && !node.Cluster.IsNone;
        bool isResponse = envelope.Message is { Kind: ServerMessageKind.StatsReply }
            or
            {
                Kind: ServerMessageKind.Raft,
                Raft.Kind: RaftMessageKind.AppendReply or RaftMessageKind.HeartbeatReply or RaftMessageKind.VoteReply
                    or RaftMessageKind.PreVoteReply,
            };
        if (isForNode && isSameCluster && isResponse)
        {
            RecordResponse(server, envelope.From, envelope.FromDisk, envelope.FromAddress);
            if (!isFromClone)
            {
                _responses[server].RecordOriginal(envelope.FromDisk, viewOf(server).Now);
            }
        }
    }

    /// <summary>Records that a server received a response from another server.</summary>
    public void RecordResponse(int server, ServerId from, DiskId disk, ServerAddress address)
    {
        LiveServerState view = viewOf(server);
        _responses[server].Record(view.Incarnation, (disk, address), from, view.Now);
    }

    /// <summary>
    /// Records the servers that a leader has added. Each is treated as if it had just responded, so it gets a full failure
    /// timeout.
    /// </summary>
    public void RecordAdmissions(int leader, Configuration before, Configuration now)
    {
        if (ReferenceEquals(before, now))
        {
            return;
        }

        foreach (ConfiguredServer server in now.Servers)
        {
            if (!before.Contains(server.Id))
            {
                RecordResponse(leader, server.Id, server.Disk, server.Address);
            }
        }
    }

    /// <summary>Records that a server is the leader of a term.</summary>
    public void RecordLeadership(int server, Term term)
    {
        LiveServerState view = viewOf(server);
        if (_leading[server] is not { } known || (known.Incarnation, known.Term) != (view.Incarnation, term))
        {
            _leading[server] = (view.Incarnation, term, view.Now);
        }
    }

    /// <summary>
    /// Returns whether a leader may treat a server as alive: the leader itself, any server for one failure timeout after the
    /// election, and servers that responded recently from the configured disk and address. The address matters because
    /// another process may run on a clone of the disk.
    /// </summary>
    public bool IsAlive(int leader, ServerId self, in ConfiguredServer server)
    {
        LiveServerState view = viewOf(leader);
        return IsPresumedAlive(leader, self, server)
            || (_responses[leader].Find(view.Incarnation, (server.Disk, server.Address)) is { } last
                && last.From == server.Id && view.ListenedSince(last.At) <= view.FailureTimeout);
    }

    /// <summary>Returns for how long a server has not responded to a leader, counting only the leader's term.</summary>
    public Duration SilenceOf(int leader, in ConfiguredServer server)
    {
        LiveServerState view = viewOf(leader);
        MonoTime since = _leading[leader]?.Since ?? default;
        if (_responses[leader].Find(view.Incarnation, (server.Disk, server.Address)) is { } last && last.From == server.Id)
        {
            since = MonoTime.Max(since, last.At);
        }

        return view.ListenedSince(since);
    }

    /// <summary>
    /// Returns whether a server counts as alive without a response: the leader itself, and any server for one failure timeout
    /// after the election.
    /// </summary>
    private bool IsPresumedAlive(int leader, ServerId self, in ConfiguredServer server)
    {
        LiveServerState view = viewOf(leader);
        return server.Id == self
            || (_leading[leader] is { } leading && view.ListenedSince(leading.Since) <= view.FailureTimeout);
    }

    /// <summary>
    /// Returns whether a server itself, and not a clone of it, responded to a leader recently, from any address. A server
    /// that has moved may count at its new address before the configuration names it.
    /// </summary>
    public bool HasResponded(int leader, in ConfiguredServer server)
    {
        LiveServerState view = viewOf(leader);
        return _responses[leader].FindOriginal(view.Incarnation, server.Disk) is { } last
            && view.ListenedSince(last) <= view.FailureTimeout;
    }

    // The responses that a server has received in its current incarnation, by the sender's disk and address. A disk
    // identifies a server, whatever its id is.
    private sealed class ResponseLog
    {
        private readonly Lookup<(DiskId Disk, ServerAddress Address), Sender> _senders = new(new DiskComparer());
        private readonly Lookup<DiskId, MonoTime> _originals = new();
        private int _incarnation;

        // Caches the last sender, because followers rarely hear from any server except their leader.
        private Sender? _last;

        public void Record(int incarnation, (DiskId Disk, ServerAddress Address) key, ServerId from, MonoTime at)
        {
            ResetIfRestarted(incarnation);
            if (_last is null || _last.Key != key)
            {
                if (!_senders.TryFind(key, out Sender sender))
                {
                    sender = new Sender(key);
                    _senders[key] = sender;
                }

                _last = sender;
            }

            _last.From = from;
            _last.At = at;
        }

        public Sender? Find(int incarnation, (DiskId Disk, ServerAddress Address) key)
        {
            ResetIfRestarted(incarnation);
            return _senders.TryFind(key, out Sender sender) ? sender : null;
        }

        public void RecordOriginal(DiskId disk, MonoTime at) => _originals[disk] = at;

        public MonoTime? FindOriginal(int incarnation, DiskId disk)
        {
            ResetIfRestarted(incarnation);
            return _originals.TryFind(disk, out MonoTime at) ? at : null;
        }

        private void ResetIfRestarted(int incarnation)
        {
            if (_incarnation != incarnation)
            {
                _incarnation = incarnation;
                _last = null;
                _senders.Clear();
                _originals.Clear();
            }
        }
    }

    // Disk ids are random, so they serve as hash codes, and the address need not be hashed.
    private sealed class DiskComparer : IEqualityComparer<(DiskId Disk, ServerAddress Address)>
    {
        public bool Equals((DiskId Disk, ServerAddress Address) x, (DiskId Disk, ServerAddress Address) y) => x == y;

        public int GetHashCode((DiskId Disk, ServerAddress Address) obj) => unchecked((int)obj.Disk.Low);
    }

    private sealed class Sender((DiskId Disk, ServerAddress Address) key)
    {
        public (DiskId Disk, ServerAddress Address) Key { get; } = key;

        public ServerId From { get; set; }

        public MonoTime At { get; set; }
    }
}
