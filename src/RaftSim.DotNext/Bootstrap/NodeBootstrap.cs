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
    /// <summary>
    /// The term of a log without an engine state, if its server belongs to a cluster. Releases up to 0.5.0 stored the next one
    /// once DotNext's own files existed.
    /// </summary>
    public const ulong StateJoined = 1;

    private readonly ConsensusStart _start;
    private readonly EngineServices _services;
    private readonly DotNextEngine _engine;
    private readonly CommittedConfiguration _committed;
    private LogEntry? _initialEntry;

    // The servers that have responded. Set only on the server that just formed the cluster, until its node starts.
    private HashSet<DiskId>? _responded;

    // The last entry known to be committed at startup.
    private LogIndex _replayEnd;

    /// <summary>Initializes from the server's persisted state.</summary>
    public NodeBootstrap(ConsensusStart start, EngineServices services, DotNextEngine engine, CommittedConfiguration committed)
    {
        _start = start;
        _services = services;
        _engine = engine;
        _committed = committed;
        EngineState? stored = start.Recovered.EngineState is { } bytes ? EngineState.Decode(bytes) : null;
        bool hasUsedLog = start.Recovered.HardState.Term.Value > StateJoined || start.Recovered.Snapshot is not null;
        bool needsLegacyLog = stored?.IsMigrating ?? hasUsedLog;
        if (needsLegacyLog)
        {
            throw new ServerFailedException(
                $"{services.Folder} is missing or corrupt: without its log this server could vote twice or lose acknowledged "
                + $"entries. Keep the data directory, and {DataRemedies.ForUnusableData}");
        }

        if (stored is { } state)
        {
            AdoptInitial(state.InitialConfiguration);
            Open(state);
        }
        else if (start.Recovered.LoadedEntries is [{ } initial, ..])
        {
            AdoptInitial(initial.Payload);
        }
    }

    /// <summary>The node, once the server belongs to a cluster.</summary>
    public DotNextNode? Node { get; private set; }

    /// <summary>Whether the server has never belonged to a cluster.</summary>
    public bool HasEmptyLog => _initialEntry is null && Node is null;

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
        not null when Node is null || Node.Members.Version == MemberStore.Initial => _initialEntry,
        _ when _committed.IsReplicated =>
            new(_committed.Index, default, EntryKind.Configuration, _committed.Current.WithoutAbsent.Payload),
        _ => null,
    };

    /// <summary>Makes this server the first leader. Called only after this server has formed the cluster.</summary>
    public void BecomeFirstLeader()
    {
        if (Node is null && _initialEntry is not null)
        {
            _responded = [_start.Disk];
        }
    }

    /// <summary>Records that a server has responded to a heartbeat, which proves that its node is running.</summary>
    public void RecordResponse(DiskId from) => _responded?.Add(from);

    /// <summary>Joins the cluster of a heartbeat's sender, unless this server already belongs to a cluster.</summary>
    public void Join(ServerId from, PeerHeartbeat heartbeat)
    {
        if (Node is not null || _initialEntry is not null)
        {
            return;
        }

        if (heartbeat.Configuration is not { } entry)
        {
            // The name of a leader that sends no configuration is its address.
            if (_start.AddressOf(from) is { IsNone: false } address)
            {
                Open(new(MemberList.Of([address.Value]), MemberStore.Provisional));
            }
        }
        else if (NamedConfiguration.TryDecode(entry.Payload) is { } configuration)
        {
            if (entry.Index == CommittedConfiguration.FirstIndex && _start.Recovered.HardState.Term.Value < StateJoined)
            {
                AdoptInitial(configuration.Payload);
                OpenIfReady();
            }
            else
            {
                Open(new(MemberList.Of(configuration.Names), MemberStore.Provisional));
            }
        }
    }

    /// <summary>Creates the node of a server that has the initial configuration.</summary>
    public void OpenIfReady()
    {
        // The first leader waits for a majority to respond, because DotNext would step down immediately without one.
        bool awaitsMajority = _responded?.Count < _committed.Current.Configuration.Quorum;
        if (Node is null && _initialEntry is { } initial && !awaitsMajority)
        {
            Open(new(MemberList.Of(_committed.Current.Names), MemberStore.Initial) { InitialConfiguration = initial.Payload });
        }
    }

    /// <summary>
    /// Whether the node can start for the first time. The first leader takes a response of a started node for proof that the
    /// initial configuration is stored.
    /// </summary>
    public bool IsReadyToStart(LogIndex delivered) =>
        Node is { Name: null, Log.IsHardStateDurable: true } && delivered >= _replayEnd;

    /// <summary>
    /// Starts the node once log replay has determined its name. Restarts it if the server was removed and re-added under
    /// another name, or if a removal may have broken its campaign.
    /// </summary>
    public void StartIfReady(DotNextNode node, LogIndex delivered, bool mayCampaign)
    {
        string name = _committed.LocalName ?? NamedConfiguration.NewName(_services.Address, _start.Disk);
        bool isRenamed = !string.Equals(node.Name, name, StringComparison.Ordinal);
        if (IsReadyToStart(delivered) || (node.IsStarted && (isRenamed || node.NeedsReplacement)))
        {
            StartRole role = mayCampaign ? StartRole.Member : StartRole.StandBy;
            node.Start(name, IsFirstLeader ? StartRole.FirstLeader : role);
            _responded = null;
        }
    }

    private void AdoptInitial(ReadOnlyMemory<byte> payload)
    {
        if (!payload.IsEmpty)
        {
            _initialEntry = new(CommittedConfiguration.FirstIndex, new(StateJoined), EntryKind.Configuration, payload);
            _committed.Adopt(CommittedConfiguration.FirstIndex, payload);
        }
    }

    private void Open(EngineState state)
    {
        Node = new DotNextNode(_services, _start, state);
        _replayEnd = Node.Log.ServerCommit;
        _engine.NodeOpened(Node);
    }
}
