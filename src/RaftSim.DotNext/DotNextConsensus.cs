using System.Diagnostics.CodeAnalysis;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.DotNext;

/// <summary>
/// The consensus of a server on DotNext, for use by the server's loop: a facade over the parts that DESIGN.md lists. DotNext
/// works on its own threads. Its results appear at the next <see cref="Tick"/> or <see cref="TryTakeReady"/>, so that nothing
/// changes in the middle of a step.
/// </summary>
internal sealed class DotNextConsensus : IConsensus, IAsyncDisposable
{
    // The payload of an entry that only proves that a leader has committed one.
    private static readonly byte[] _noop = [0];
    private static readonly Duration _heartbeatInterval = Duration.Milliseconds(50);

    // DotNext raises no event when it has begun to use new members, and commands wait for that.
    private static readonly Duration _membersPollInterval = Duration.Milliseconds(2);

    private readonly ConsensusStart _start;
    private readonly ServerOptions _options;
    private readonly EngineServices _services;
    private readonly ulong _level;
    private readonly CommittedConfiguration _committed;
    private readonly NodeBootstrap _bootstrap;
    private readonly LogCursor _cursor;
    private readonly PeerTracker _peers;
    private readonly Standby _standby;
    private readonly List<RaftMessage> _messages = [];
    private readonly ReadOnlyMemory<LogEntry>[] _slices = new ReadOnlyMemory<LogEntry>[1];
    private Leadership? _leadership;
    private MonoTime? _ledAt;
    private MonoTime _now;
    private MonoTime _heartbeatAt;

    /// <summary>Starts from the state that the server has on disk.</summary>
    public DotNextConsensus(ConsensusStart start, EngineServices services, DotNextEngine engine)
    {
        (_start, _options, _services, _level, _now) = (start, start.Options, services, engine.ProtocolLevel, start.Now);
        _committed = new(start.Disk);
        _bootstrap = new(start, services, engine, _committed);
        _cursor = new(_committed);
        _peers = new(services.Name, EngineLog.LoggerOf(services), _options.ElectionTimeout);
        _standby = new(_options.ElectionTimeout);
        if (start.Recovered.Snapshot is { } snapshot)
        {
            _cursor.Restore(snapshot);
        }
    }

    /// <inheritdoc cref="IConsensusEngine.HasNonVoters"/>
    public bool HasNonVoters =>
        _level >= PeerHeartbeat.NonVoterLevel && _peers.AllSupportNonVoters(_committed.Current, _start.Disk);

    /// <inheritdoc/>
    public RaftRole Role => Leads ? RaftRole.Leader : RaftRole.Follower;

    /// <inheritdoc/>
    public Term Term { get; private set; }

    /// <inheritdoc/>
    public ServerId Leader { get; private set; }

    /// <inheritdoc/>
    public LogIndex LastIndex => _bootstrap.IsEmpty ? LogIndex.Zero : new((ulong)Math.Max(1, Node?.Log.LastEntryIndex ?? 0));

    /// <inheritdoc/>
    public LogIndex Commit => _cursor.HandedOut;

    /// <summary>Always the default, because DotNext keeps the log.</summary>
    public LogPosition LogStart => default;

    /// <inheritdoc/>
    public LogPosition SnapshotEnd => _cursor.Snapshot;

    /// <inheritdoc/>
    public Configuration Configuration => _leadership?.Configuration ?? SettledConfiguration;

    /// <inheritdoc/>
    public LogIndex ConfigurationIndex => _leadership?.Membership.Proposed?.Index ?? _committed.Index;

    /// <inheritdoc/>
    public Configuration SettledConfiguration => _committed.Current.Configuration;

    /// <inheritdoc/>
    public bool HasCommittedThisTerm => Leads && _leadership.HasCommitted;

    /// <inheritdoc/>
    public ServerId TransferTarget => _leadership?.TransferTargetAt(_now) ?? default;

    /// <inheritdoc/>
    public bool IsDisplaced { get; set; }

    /// <inheritdoc/>
    public MonoTime NextDeadline => IsChangingMembers ? MonoTime.Min(_heartbeatAt, _now + _membersPollInterval) : _heartbeatAt;

    /// <inheritdoc/>
    public RaftStatus Status => new()
    {
        Self = _start.Id,
        Role = Role,
        Term = Term,
        Vote = default,
        Leader = Leader,
        LastIndex = LastIndex,
        LastTerm = new((ulong)(Node?.Log.LastTerm ?? 0)),
        DurableIndex = new((ulong)(Node?.Log.DurableIndex ?? 0)),
        Commit = Commit,
        HandedOut = Commit,
        Applied = _cursor.Applied,
        HasCommittedThisTerm = HasCommittedThisTerm,
        Configuration = Configuration,
        ConfigurationIndex = ConfigurationIndex,
        LeaderContact = LeaderContact(),
        TransferTarget = TransferTarget,
        Snapshot = SnapshotEnd,
    };

    /// <inheritdoc/>
    bool IConsensus.IsReplaying => _bootstrap.IsReplaying(Commit);

    /// <inheritdoc/>
    bool IConsensus.IsHoldingCommitted => Commit < LastCommitted;

    /// <inheritdoc/>
    bool IConsensus.HasRoom => !IsChangingMembers;

    /// <inheritdoc/>
    ConfigurationChange? IConsensus.UnrecordedChange => HasCommittedThisTerm ? _leadership!.Membership.Unrecorded : null;

    private DotNextNode? Node => _bootstrap.Node;

    // Until the first configuration is in the log, DotNext's leader does not lead for the server.
    [MemberNotNullWhen(true, nameof(_leadership))]
    private bool Leads => _leadership is not null && _committed.IsReplicated;

    private bool IsChangingMembers => _leadership is { Membership.IsChangingMembers: true };

    // Entries are handed out only as fast as they are applied.
    private LogIndex LastCommitted => LogIndex.Max(Commit, Node?.Entries.HandOver.Last ?? default);

    // At most half of the entries between two snapshots, because with more the log would never be shortened.
    private ulong Trailing => Math.Min(_options.TrailingEntries, _options.SnapshotEntries / 2);

    /// <inheritdoc/>
    public void Tick(MonoTime now)
    {
        _now = MonoTime.Max(_now, now);
        ObserveNode();
        if (_now >= _heartbeatAt)
        {
            _heartbeatAt = _now + _heartbeatInterval;
            _cursor.IsOfferDue = true;
            SendHeartbeats();
            MaintainNode();
        }
    }

    /// <inheritdoc/>
    public void Receive(in RaftMessage message, MonoTime now)
    {
        _now = MonoTime.Max(_now, now);
        switch (message.Kind)
        {
            case RaftMessageKind.Heartbeat:
                HandleHeartbeat(message);
                break;
            case RaftMessageKind.HeartbeatReply:
                _peers.NoteResponse(message, _now);
                _bootstrap.NoteResponse(message.Disk);
                _leadership?.NoteResponse(message.Disk);
                break;
            case RaftMessageKind.StandBy when !((long)message.Term.Value < Node?.Term):
                _standby.Begin(Node, message.Term, _now);
                break;
        }
    }

    /// <inheritdoc/>
    public bool TryTakeReady(out Ready ready)
    {
        ObserveNode();

        // These come before the committed entries are counted, so that those include everything that they have waited for.
        ulong[] reads = _leadership?.Reads.TakeConfirmed() ?? [];
        _heartbeatAt = _bootstrap.TryEndReplay() ? _now : _heartbeatAt;
        LogEntry[] entries = _cursor.Advance(Node);
        NoteHandedOut(entries);
        _slices[0] = entries;
        RaftMessage[] messages = [.. _messages];
        _messages.Clear();
        LogBatch? write = _bootstrap.TakeWrite();

        // A new leader may need this server to commit its first entry, so the snapshot cannot wait for that.
        SnapshotOffer? offer = _cursor.TakeOffer(Node, Leader.IsNone ? _peers.Elected : Leader);
        ready = new()
        {
            Write = write,
            Messages = messages,
            Committed = entries.Length > 0 ? _slices : [],
            Install = offer,
            Reads = Array.ConvertAll(reads, read => new ReadReady(read, LastCommitted)),
        };
        return write is not null || messages.Length > 0 || entries.Length > 0 || offer is not null || reads.Length > 0;
    }

    /// <inheritdoc/>
    public ProposeOutcome Propose(ReadOnlySpan<Proposal> batch, MonoTime now) =>
        RefusalToPropose() ?? _leadership!.Propose(batch, _cursor.Applied);

    /// <inheritdoc/>
    public ProposeOutcome ChangeConfiguration(in ConfigurationChange change, MonoTime now)
    {
        if (RefusalToPropose() is { } refusal)
        {
            return refusal;
        }

        ProposeResult result = HasCommittedThisTerm
            ? _leadership!.Membership.Propose(change, HasNonVoters, _now)
            : ProposeResult.NoCommitThisTerm;
        if (result == ProposeResult.TransferInProgress && !TransferLeadership(null, now).IsAccepted)
        {
            // A successor may respond in a moment.
            result = ProposeResult.ChangePending;
        }

        return result == ProposeResult.Accepted
            ? new(result, _leadership!.Membership.LastIndex, Term, default)
            : new(result, default, Term, change.Server);
    }

    /// <inheritdoc/>
    public ProposeOutcome TransferLeadership(ServerId? target, MonoTime now)
    {
        ProposeOutcome outcome =
            Leads ? _leadership.BeginTransfer(target, _now) : new(ProposeResult.NotLeader, default, Term, Leader);
        YieldIfDue();
        return outcome;
    }

    /// <inheritdoc/>
    public ProposeResult RequestRead(ulong context, MonoTime now)
    {
        if (!HasCommittedThisTerm)
        {
            return Leads ? ProposeResult.NoCommitThisTerm : ProposeResult.NotLeader;
        }

        _leadership!.Reads.Add(context);
        return ProposeResult.Accepted;
    }

    /// <inheritdoc/>
    public bool IsOfTerm(LogIndex index, Term term) =>
        _committed.TermAt(index) is { } found ? found == term : index <= SnapshotEnd.Index;

    /// <inheritdoc/>
    public IReadOnlyList<ProgressStatus> GetProgress() => Leads ? _leadership.GetProgress() : [];

    /// <inheritdoc/>
    public void Applied(LogIndex through, MonoTime now) => _cursor.Applied = LogIndex.Max(_cursor.Applied, through);

    /// <inheritdoc/>
    public void WriteCompleted(ulong sequence, MonoTime now) => _bootstrap.WriteCompleted(sequence);

    /// <summary>Does nothing, because DotNext sends the entries itself.</summary>
    public void ReportUnreachable(ServerId server, MonoTime now)
    {
    }

    /// <inheritdoc cref="NodeBootstrap.BecomeFirstLeader"/>
    public void Campaign(MonoTime now) => _bootstrap.BecomeFirstLeader();

    /// <inheritdoc/>
    public SnapshotHandle DescribeSnapshot(LogIndex index) => _cursor.DescribeSnapshot(index);

    /// <inheritdoc/>
    public void SnapshotTaken(SnapshotHandle snapshot, MonoTime now)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        _cursor.Snapshot = snapshot.Last;
        Node!.Entries.Store(snapshot.Last, Commit, Trailing);
    }

    /// <inheritdoc/>
    public void SnapshotInstalled(SnapshotHandle snapshot, MonoTime now)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        if (snapshot.Last.Index > Commit)
        {
            _cursor.Restore(snapshot);
            Node!.Entries.Installed(snapshot.Last);
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => Node?.DisposeAsync() ?? ValueTask.CompletedTask;

    private ProposeOutcome? RefusalToPropose() => (Leads, TransferTarget) switch
    {
        (false, _) => new(ProposeResult.NotLeader, default, Term, Leader),
        (_, { IsNone: false } target) => new(ProposeResult.TransferInProgress, default, Term, target),
        _ => null,
    };

    // Reads the state of DotNext's node. A node that leads has committed an entry of its term, but the servers do not
    // see DotNext's own entries. The entry appended here shows it to all of them.
    private void ObserveNode()
    {
        if (Node is not { Name: not null } node)
        {
            return;
        }

        long term = node.Term;
        bool leads;
        try
        {
            leads = node.LeadsIn(term);
        }
        catch (Exception e)
        {
            _services.Fail(e);
            return;
        }

        Term = new((ulong)term);
        if (_leadership is not null && (!leads || _leadership.Term != Term))
        {
            _leadership = null;
            node.ReplicateTo(Term, []);
        }

        if (leads && _leadership is null)
        {
            _leadership = new Leadership(node, _committed, Term, _start);
            node.Append(EntryKind.Noop, _noop, Term);
        }

        _leadership?.Membership.Advance();

        // The others learn of a new leader by its heartbeats.
        _heartbeatAt = Leads && Leader != _start.Id ? _now : _heartbeatAt;
        _ledAt = Leads ? _now : _ledAt;
        Leader = Leads ? _start.Id : FindLeader(node);
    }

    // DotNext knows its leader earlier than the leader's own server does, which would drop forwarded writes until then. The
    // heartbeat also names a leader that was added after the configuration that this server knows.
    private ServerId FindLeader(DotNextNode node) => _peers.LeaderHeartbeat is var (from, term, at) && term == Term
        && (node.HasLeader || _now - at <= _options.ElectionTimeout)
            ? from
            : default;

    // DotNext sends one message for each round trip, which may be longer than LastContactThreshold. So the leader's own
    // heartbeats count too, but only while DotNext's arrive.
    private MonoTime? LeaderContact()
    {
        if (Leads || Node?.HeardLeaderAt is not { } heard || heard < _ledAt)
        {
            return _ledAt;
        }

        if (_peers.LeaderHeartbeat is var (_, term, at) && term == Term && at > heard && at - heard <= _options.ElectionTimeout)
        {
            heard = at;
        }

        // The node hears the leader on threads of its own, possibly later than the time of this call.
        return MonoTime.Min(heard, _now);
    }

    private void NoteHandedOut(LogEntry[] entries)
    {
        foreach (LogEntry entry in entries)
        {
            if (entry.Kind == EntryKind.Configuration)
            {
                _peers.NoteConfiguration(_committed.Current, _leadership is not null);
            }
            else if (entry.Kind == EntryKind.Noop && entry.Term == _leadership?.Term)
            {
                _leadership.HasCommitted = true;
            }
        }

        Node?.Entries.PublishIfDue(Commit, Trailing);
    }

    private void SendHeartbeats()
    {
        bool isLeaderless = Node is { IsStarted: true } ? Leader.IsNone : _bootstrap.IsFirstLeader;
        _peers.WarnIfTooSlow(!isLeaderless, _now);
        if (_leadership is null && !isLeaderless)
        {
            return;
        }

        PeerHeartbeat heartbeat = new()
        {
            LeaderTerm = Leads ? Term : Term.Zero,
            ElectedTerm = !Leads && Node?.Log.LedTerm == (long)Term.Value ? Term : Term.Zero,
            Configuration = _bootstrap.ConfigurationToSend,
            Members = _leadership is null && Node is { } node ? MemberAdvertisement.Of(node) : null,
            Level = _level,
            SentAt = _now,
        };
        foreach (ConfiguredServer server in Configuration.Servers)
        {
            if (server.Id != _start.Id)
            {
                _messages.Add(heartbeat.ToMessage(_start.Id, server.Id));
            }
        }
    }

    private void HandleHeartbeat(in RaftMessage message)
    {
        PeerHeartbeat heartbeat = PeerHeartbeat.From(message);
        _peers.NoteHeartbeat(message, heartbeat, Term, _now);
        if (Node is not { IsStarted: true } node)
        {
            _bootstrap.Join(message.From, heartbeat);
            return;
        }

        if (_leadership is null)
        {
            heartbeat.Members?.ApplyTo(node);
        }

        _messages.Add(PeerHeartbeat.ResponseTo(message, _level));
    }

    private void MaintainNode()
    {
        _bootstrap.OpenIfDue();
        if (Node is not { } node)
        {
            return;
        }

        if (node.FindFault() is { } fault)
        {
            _services.Fail(new ServerFailedException($"the DotNext log failed: {fault.Message}", fault));
            return;
        }

        node.Connections.Routes = _committed.RoutesTo(node.MemberNames, _start.AddressOf, _services.Address);

        // A server that is catching up may find its address among earlier members, where it was the name of another server.
        bool mayCampaign = !IsDisplaced && _committed.OwnName is { } name && node.Members.List.Contains(name)
            && (node.Members.Version > MemberFile.Provisional || node.Members.List.IsOnly(name));
        _bootstrap.StartIfDue(node, Commit, mayCampaign);
        if (node.IsStarted)
        {
            _leadership?.Reconcile(HasNonVoters, _now);
            YieldIfDue();
            _standby.Apply(node, Leader.IsNone ? null : Term, mayCampaign || _leadership is not null, _now);
        }
    }

    // DotNext cannot name a successor, so all other servers stand by and only the target campaigns.
    private void YieldIfDue()
    {
        if (!Leads || !_leadership.TryYield(_now))
        {
            return;
        }

        foreach (ConfiguredServer server in Configuration.Servers)
        {
            if (server.Id != TransferTarget && server.Id != _start.Id)
            {
                _messages.Add(new() { Kind = RaftMessageKind.StandBy, From = _start.Id, To = server.Id, Term = Term });
            }
        }

        _standby.Begin(Node, Term, _now);
    }
}
