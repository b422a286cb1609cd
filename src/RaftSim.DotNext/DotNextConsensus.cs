using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.DotNext;

/// <summary>
/// The consensus of a server on DotNext, for use by the server's loop. DotNext works on its own threads. Its results
/// appear at the next <see cref="Tick"/> or <see cref="TryTakeReady"/>, so that nothing changes in the middle of a
/// step.
/// </summary>
internal sealed partial class DotNextConsensus : IConsensus, IAsyncDisposable
{
    private readonly ServerOptions _options;
    private readonly EngineServices _services;
    private readonly ConsensusStart _start;
    private readonly DotNextEngine _engine;
    private readonly List<LogEntry> _committed = [];
    private readonly List<RaftMessage> _messages = [];
    private readonly ReadOnlyMemory<LogEntry>[] _slices = new ReadOnlyMemory<LogEntry>[1];
    private readonly Duration _beat = Duration.Milliseconds(50);

    private DotNextNode? _node;
    private MonoTime _now;
    private MonoTime _beatAt;
    private bool _isOfferDue;
    private LogPosition? _offered;
    private LogIndex _handedOut;
    private Term _handedOutTerm;
    private LogIndex _applied;
    private LogPosition _snapshot;

    // The configuration before the entries that were handed out last.
    private (LogIndex Index, ReadOnlyMemory<byte> Payload) _settledBefore;

    /// <summary>Starts from the state that the server has on disk.</summary>
    public DotNextConsensus(ConsensusStart start, EngineServices services, DotNextEngine engine)
    {
        _start = start;
        _options = start.Options;
        _services = services;
        _engine = engine;
        _now = start.Now;
        _written = _writing = start.Recovered.HardState.Term.Value;
        if (start.Recovered.Entries is [{ } first, ..])
        {
            AdoptFirst(first);
        }

        if (start.Recovered.Snapshot is { } snapshot)
        {
            Restore(snapshot);
        }

        if (_written >= HasFiles)
        {
            Open(null);
        }
    }

    /// <inheritdoc/>
    public RaftRole Role => Leads ? RaftRole.Leader : RaftRole.Follower;

    /// <inheritdoc/>
    public Term Term { get; private set; }

    /// <inheritdoc/>
    public ServerId Leader { get; private set; }

    /// <inheritdoc/>
    public LogIndex LastIndex => _first is null && _writing < HasFiles
        ? LogIndex.Zero
        : new((ulong)Math.Max(1, _node?.Log.LastEntryIndex ?? 0));

    /// <inheritdoc/>
    public LogIndex Commit => _handedOut;

    /// <inheritdoc/>
    bool IConsensus.IsReplaying => _node is not null && (_replayEnd is not { } end || _handedOut < end.Skip);

    /// <inheritdoc/>
    bool IConsensus.IsHoldingCommitted => _handedOut < LastCommitted;

    /// <summary>Always the default, because DotNext keeps the log.</summary>
    public LogPosition LogStart => default;

    /// <inheritdoc/>
    public LogPosition SnapshotEnd => _snapshot;

    /// <inheritdoc/>
    public bool IsDisplaced { get; set; }

    /// <inheritdoc/>
    public MonoTime NextDeadline => _beatAt;

    /// <inheritdoc/>
    public RaftStatus Status => new()
    {
        Self = _start.Id,
        Role = Role,
        Term = Term,
        Vote = default,
        Leader = Leader,
        LastIndex = LastIndex,
        LastTerm = new((ulong)(_node?.Log.LastTerm ?? 0)),
        DurableIndex = new((ulong)(_node?.Log.DurableIndex ?? 0)),
        Commit = Commit,
        HandedOut = _handedOut,
        Applied = _applied,
        HasCommittedThisTerm = HasCommittedThisTerm,
        Configuration = Configuration,
        ConfigurationIndex = ConfigurationIndex,
        LeaderContact = LeaderContact(),
        TransferTarget = TransferTarget,
        Snapshot = _snapshot,
    };

    /// <inheritdoc/>
    public void Tick(MonoTime now)
    {
        _now = MonoTime.Max(_now, now);
        Look();
        if (_now >= _beatAt)
        {
            _beatAt = _now + _beat;
            _isOfferDue = true;
            Beat();
        }
    }

    /// <inheritdoc/>
    public bool TryTakeReady(out Ready ready)
    {
        Look();
        _committed.Clear();

        // These come before the committed entries are counted, so that those include everything that they have waited for.
        ulong[] reads = _leadership?.TakeReads(_node!.ConfirmReadAsync) ?? [];
        NoteReplay();
        _settledBefore = (_settledIndex, _settled.Payload);
        _node?.TakeTo(_committed, _applied);
        foreach (LogEntry entry in _committed)
        {
            HandOut(entry);
        }

        _slices[0] = _committed.ToArray();
        RaftMessage[] messages = [.. _messages];
        _messages.Clear();
        LogBatch? write = TakeWrite();
        SnapshotOffer? offer = TakeOffer();
        ready = new()
        {
            Write = write,
            Messages = messages,
            Committed = _committed.Count > 0 ? _slices : [],
            Install = offer,
            Reads = Array.ConvertAll(reads, read => new ReadReady(read, LastCommitted)),
        };
        return write is not null || messages.Length > 0 || _committed.Count > 0 || offer is not null || reads.Length > 0;
    }

    /// <inheritdoc/>
    public void Applied(LogIndex through, MonoTime now) => _applied = LogIndex.Max(_applied, through);

    /// <summary>Does nothing, because DotNext sends the entries itself.</summary>
    public void ReportUnreachable(ServerId server, MonoTime now)
    {
    }

    /// <inheritdoc/>
    public SnapshotHandle DescribeSnapshot(LogIndex index)
    {
        if (index == _handedOut)
        {
            return new SnapshotHandle(new LogPosition(index, _handedOutTerm), _settledIndex, _settled.Payload, Length: 0);
        }

        int last = _committed.FindIndex(entry => entry.Index == index);
        Invariant.Require(last >= 0, "a snapshot must end among the entries that were handed out last");
        int change = _committed.FindLastIndex(last, static entry => entry.Kind == EntryKind.Configuration);
        (LogIndex at, ReadOnlyMemory<byte> configuration) =
            change < 0 ? _settledBefore : (_committed[change].Index, _committed[change].Payload);
        return new SnapshotHandle(new LogPosition(index, _committed[last].Term), at, configuration, Length: 0);
    }

    /// <inheritdoc/>
    public void SnapshotTaken(SnapshotHandle snapshot, MonoTime now)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        _snapshot = snapshot.Last;
        _node!.Entries.Store(snapshot.Last, Commit, Trailing);
    }

    /// <inheritdoc/>
    public void SnapshotInstalled(SnapshotHandle snapshot, MonoTime now)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        if (snapshot.Last.Index > _handedOut)
        {
            Restore(snapshot);
            _node!.Entries.Installed(snapshot.Last);
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _node?.DisposeAsync() ?? ValueTask.CompletedTask;

    // Entries are handed out only as fast as they are applied.
    private LogIndex LastCommitted => LogIndex.Max(_handedOut, _node?.Entries.HandOver.Last ?? default);

    // At most half of the entries between two snapshots, because with more the log would never be shortened.
    private ulong Trailing => Math.Min(_options.TrailingEntries, _options.SnapshotEntries / 2);

    private void Beat()
    {
        Call();
        OpenIfDue();
        if (_node is not { } node)
        {
            return;
        }

        if (node.FindFault() is { } fault)
        {
            _services.Fail(new ServerFailedException($"the DotNext log failed: {fault.Message}", fault));
            return;
        }

        PublishRoutes(node);
        StartIfDue(node);
        if (node.IsStarted)
        {
            YieldIfDue();
            Reconcile(node);
            FollowStandBy(node);
        }
    }

    private void HandOut(LogEntry entry)
    {
        _handedOut = entry.Index;
        _handedOutTerm = entry.Term;
        if (entry.Kind == EntryKind.Configuration)
        {
            Adopt(entry.Index, entry.Term, entry.Payload);
        }
        else if (entry.Kind == EntryKind.Noop && _leadership is { } leadership && entry.Term == leadership.Term)
        {
            leadership.HasCommitted = true;
        }

        _node!.Entries.PublishIfDue(_handedOut, Trailing);
    }

    private void Restore(SnapshotHandle snapshot)
    {
        _snapshot = snapshot.Last;
        _handedOut = _applied = snapshot.Last.Index;
        _handedOutTerm = snapshot.Last.Term;
        Adopt(snapshot.ConfigurationIndex, default, snapshot.Configuration);
    }

    private SnapshotOffer? TakeOffer()
    {
        // A later leader may have sent the entries instead.
        LogPosition? wanted = _node?.Entries.Wanted is { } snapshot && snapshot.Index > _handedOut ? snapshot : null;
        bool isDue = _isOfferDue || wanted != _offered;
        _isOfferDue = false;

        // A new leader may need this server to commit its first entry, so the snapshot cannot wait for that.
        ServerId source = Leader.IsNone ? _winner : Leader;
        if (!isDue || source.IsNone)
        {
            return null;
        }

        _offered = wanted;
        return wanted is { } last ? new SnapshotOffer(source, last) : null;
    }
}
