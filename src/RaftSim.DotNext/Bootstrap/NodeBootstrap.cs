using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.DotNext;

/// <summary>
/// Brings a server from an empty data directory, or from a restart, to a running node. Used only by the server loop.
/// </summary>
/// <remarks>
/// A server joins a cluster when it receives its first <see cref="PeerHeartbeat"/>. During cluster formation, that heartbeat
/// carries the initial configuration. A server that persists it is a full member with an empty log, as in Raft, so any majority
/// of the initial servers can elect a leader. A server that joins later only learns which servers it may vote for, and does not
/// campaign until the log has made it a member.
/// </remarks>
internal sealed class NodeBootstrap
{
    /// <summary>Bootstrap state, stored as the term of the server's local hard state: DotNext's files exist.</summary>
    public const ulong StateHasFiles = 2;

    /// <summary>The preceding bootstrap state: the server belongs to a cluster.</summary>
    public const ulong StateJoined = 1;

    private readonly Queue<LogBatch> _toWrite = new();
    private readonly ConsensusStart _start;
    private readonly EngineServices _services;
    private readonly DotNextEngine _engine;
    private readonly CommittedConfiguration _committed;
    private ulong _pendingState;
    private ulong _durableState;
    private LogEntry? _initialEntry;

    // The names of the candidates that a joining server may initially vote for.
    private string[]? _candidates;

    // The servers that have responded. Set only on the server that just formed the cluster, until its node starts.
    private HashSet<DiskId>? _responded;

    // The last entry known to be committed at startup, and the last skip entry up to it.
    private (LogIndex Last, LogIndex Skip)? _replayEnd;

    /// <summary>Initializes from the server's persisted state.</summary>
    public NodeBootstrap(ConsensusStart start, EngineServices services, DotNextEngine engine, CommittedConfiguration committed)
    {
        _start = start;
        _services = services;
        _engine = engine;
        _committed = committed;
        _durableState = _pendingState = start.Recovered.HardState.Term.Value;
        if (start.Recovered.Entries is [{ } initial, ..])
        {
            AdoptInitial(initial);
        }

        CheckFiles();
        if (_durableState >= StateHasFiles)
        {
            Open(null);
        }
    }

    /// <summary>The node, once its files are open.</summary>
    public DotNextNode? Node { get; private set; }

    /// <summary>Whether the server has never belonged to a cluster.</summary>
    public bool HasEmptyLog => _initialEntry is null && _pendingState < StateHasFiles;

    /// <summary>Whether this server has just formed the cluster, and its node has not started.</summary>
    public bool IsFirstLeader => _responded is not null;

    /// <summary>The configuration to include in a heartbeat.</summary>
    /// <remarks>
    /// An earlier release bootstrapped a single-member cluster, which committed entries alone. In such a cluster, servers with
    /// the initial configuration and empty logs would form a second majority. The member list version distinguishes the two
    /// cases.
    /// </remarks>
    public LogEntry? ConfigurationToSend => _initialEntry switch
    {
        not null when Node is null || Node.Members.Version == MemberFile.Initial => _initialEntry,
        _ when _committed.IsReplicated => new(_committed.Index, default, EntryKind.Configuration, _committed.Current.Payload),
        _ => null,
    };

    private LogPosition SnapshotEnd => _start.Recovered.Snapshot?.Last ?? default;

    /// <summary>Whether the log still holds entries that must be delivered before the server continues.</summary>
    public bool IsReplaying(LogIndex delivered) => Node is not null && (_replayEnd is not { } end || delivered < end.Skip);

    /// <summary>Makes this server the first leader. Called only after this server has formed the cluster.</summary>
    public void BecomeFirstLeader() => _responded = Node is null && _initialEntry is not null ? [_start.Disk] : _responded;

    /// <summary>Records that a server has responded to a heartbeat, which proves that its node is running.</summary>
    public void RecordResponse(DiskId from) => _responded?.Add(from);

    /// <summary>Joins the cluster of a heartbeat's sender, unless this server already belongs to a cluster.</summary>
    public void Join(ServerId from, PeerHeartbeat heartbeat)
    {
        if (Node is not null || _initialEntry is not null)
        {
            return;
        }

        LogEntry[] toStore = [];
        if (heartbeat.Configuration is not { } entry)
        {
            // The name of a leader that sends no configuration is its address.
            _candidates = _start.AddressOf(from) is { IsNone: false } address ? [address.Value] : _candidates;
        }
        else if (NamedConfiguration.TryDecode(entry.Payload) is not { } configuration)
        {
            return;
        }
        else if (entry.Index == CommittedConfiguration.FirstIndex && _pendingState < StateJoined)
        {
            toStore = [new(entry.Index, new(StateJoined), EntryKind.Configuration, configuration.Payload)];
            AdoptInitial(toStore[0]);
        }
        else
        {
            _candidates = [.. configuration.Names];
        }

        if (_pendingState < StateJoined)
        {
            Write(StateJoined, toStore);
        }

        OpenIfReady();
    }

    /// <summary>Returns the next batch for the server's local log, if there is one.</summary>
    public LogBatch? TakeWrite()
    {
        if (Node is not null && _pendingState < StateHasFiles)
        {
            Write(StateHasFiles, []);
        }

        return _toWrite.TryDequeue(out LogBatch batch) ? batch : null;
    }

    /// <inheritdoc cref="IConsensus.WriteCompleted"/>
    public void WriteCompleted(ulong sequence)
    {
        _durableState = Math.Max(_durableState, sequence);
        OpenIfReady();
    }

    /// <summary>Creates DotNext's files once the server has persisted its cluster membership.</summary>
    public void OpenIfReady()
    {
        // The first leader waits for a majority to respond, because DotNext would step down immediately without one.
        if (Node is not null || _durableState != StateJoined || _responded?.Count < _committed.Current.Configuration.Quorum)
        {
            return;
        }

        if (_initialEntry is not null)
        {
            Open((MemberList.Of(_committed.Current.Names), MemberFile.Initial));
        }
        else if (_candidates is not null)
        {
            Open((MemberList.Of(_candidates), MemberFile.Provisional));
        }
    }

    /// <summary>Returns true exactly once, when the log has replayed all entries known to be committed at startup.</summary>
    public bool TryEndReplay()
    {
        // The node must not acknowledge anything until StateHasFiles is durable, which makes a restart reopen the files.
        if (_replayEnd is not null || _durableState < StateHasFiles
            || Node?.ReplayTask is not { IsCompleted: true, Result: true })
        {
            return false;
        }

        _replayEnd = (Node.Entries.Queue.Last, Node.Entries.Queue.LastSkip);
        return true;
    }

    /// <summary>
    /// Starts the node once log replay has determined its name. Restarts it if the server was removed and re-added under
    /// another name.
    /// </summary>
    public void StartIfReady(DotNextNode node, LogIndex delivered, bool mayCampaign)
    {
        string name = _committed.LocalName ?? NamedConfiguration.NewName(_services.Address, _start.Disk);
        if (delivered >= _replayEnd?.Last
            && (node.Name is null || (node.IsStarted && !string.Equals(node.Name, name, StringComparison.Ordinal))))
        {
            StartRole role = mayCampaign ? StartRole.Member : StartRole.StandBy;
            node.Start(name, IsFirstLeader ? StartRole.FirstLeader : role);
            _responded = null;
        }
    }

    private void AdoptInitial(LogEntry initial)
    {
        _initialEntry = initial;
        _committed.Adopt(CommittedConfiguration.FirstIndex, default, initial.Payload);
    }

    private void CheckFiles()
    {
        try
        {
            new StoredFiles(_services.Folder).Check(_durableState, SnapshotEnd);
        }
        catch (Exception e) when (e is ServerFailedException or IOException or UnauthorizedAccessException)
        {
            // The exception ends this step of the server, which could otherwise bootstrap a cluster before it stops.
            Fail(e);
            throw;
        }
    }

    private void Open((MemberList, long)? initial)
    {
        try
        {
            Node = new DotNextNode(_services, _start.Options, _start.Disk, SnapshotEnd, initial);
            Node.Members.Migrate();
            _engine.NodeOpened(Node);
        }
        catch (Exception e) when (e is ServerFailedException or IOException or UnauthorizedAccessException)
        {
            Fail(e);
        }
    }

    private void Fail(Exception e) =>
        _services.Fail(e as ServerFailedException ?? new($"{_services.Folder} cannot be used: {e.Message}", e));

    private void Write(ulong state, LogEntry[] entries)
    {
        _pendingState = state;
        ReadOnlyMemory<LogEntry>[] slices = entries.Length > 0 ? [entries] : [];
        _toWrite.Enqueue(new LogBatch(state, null, new HardState(new(state), default), null, slices));
    }
}
