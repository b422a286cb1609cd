namespace RaftSim.Server;

/// <summary>The stages of a request.</summary>
internal enum PendingStage
{
    /// <summary>Nothing has been done yet: the request waits for a leader, or for the leader to be ready.</summary>
    Waiting,

    /// <summary>The request was sent to the leader.</summary>
    Forwarded,

    /// <summary>The request is in this leader's log.</summary>
    Proposed,

    /// <summary>The request is a read, and waits for a majority to confirm that this server still leads.</summary>
    Reading,

    /// <summary>The request is a query that was passed to the state machine.</summary>
    Querying,

    /// <summary>The request is the current transfer of leadership.</summary>
    Transferring,
}

/// <summary>The server that forwarded a request, and the term in which it considered this server the leader.</summary>
internal readonly record struct ForwardOrigin(ServerId Id, DiskId Disk, ServerAddress Address, Term Term);

/// <summary>A request that has not been answered yet.</summary>
internal sealed class PendingRequest(in CommandId command, ServerRequest request)
{
    /// <summary>Its identity.</summary>
    public CommandId Command { get; } = command;

    /// <summary>The request itself.</summary>
    public ServerRequest Request { get; } = request;

    /// <summary>The number that the caller gave to the request, if the caller is on this server.</summary>
    public ulong? RequestId { get; init; }

    /// <summary>Where to send the answer, if another server forwarded the request.</summary>
    public ForwardOrigin? ForwardedBy { get; init; }

    /// <summary>The current stage.</summary>
    public PendingStage Stage { get; set; }

    /// <summary>The time until which the request may wait for a leader.</summary>
    public MonoTime HoldUntil { get; init; }

    /// <summary>The time at which the outcome starts to count as unknown.</summary>
    public MonoTime Deadline { get; init; }

    /// <summary>Why the request waits, if the reason is not a missing leader.</summary>
    public string? Obstacle { get; set; }

    /// <summary>When the request was sent to the leader.</summary>
    public MonoTime SentAt { get; set; }

    /// <summary>The leader that the request was sent to.</summary>
    public ServerId SentTo { get; set; }

    /// <summary>Whether the request's entry was committed. The state machine then has the result, or will have it.</summary>
    public bool IsCommitted { get; set; }

    /// <summary>The term of the leader that the request was sent to, or the term of its entry in the log.</summary>
    public Term Term { get; set; }

    /// <summary>
    /// The index of the request's entry in the log; for a query, the index of the last entry applied before it.
    /// </summary>
    public LogIndex Index { get; set; }

    /// <summary>For a request to join: the progress so far.</summary>
    public JoinAttempt? Join { get; set; }

    /// <summary>Whether this server removes itself to leave for good.</summary>
    public bool IsLeave { get; init; }

    /// <summary>
    /// Whether an earlier attempt may have succeeded. The answer must not say "nothing was done" in that case.
    /// </summary>
    public bool MayBeDone { get; set; }
}

/// <summary>The requests that have not been answered yet, by identity and by index in the log.</summary>
internal sealed class PendingRequests
{
    private static readonly CommandOrder _order = new();

    private readonly Lookup<CommandId, PendingRequest> _all = new();
    private readonly Lookup<LogIndex, PendingRequest> _proposed = new();
    private readonly List<PendingRequest>[] _stages = [[], [], [], [], [], []];
    private readonly List<PendingRequest> _buffer = [];

    /// <summary>The number of requests.</summary>
    public int Count => _all.Count;

    /// <summary>The number of requests that wait for a leader.</summary>
    public int WaitingCount => _stages[(int)PendingStage.Waiting].Count;

    /// <summary>Adds a waiting request; returns false if its identity is there already.</summary>
    public bool TryAdd(PendingRequest pending)
    {
        if (!_all.Add(pending.Command, pending))
        {
            return false;
        }

        Enter(pending);
        return true;
    }

    /// <summary>Finds a request by its identity.</summary>
    public PendingRequest? Find(in CommandId command) => _all.TryFind(command, out PendingRequest pending) ? pending : null;

    /// <summary>Finds the request that was proposed at an index.</summary>
    public PendingRequest? FindProposed(LogIndex index) =>
        _proposed.TryFind(index, out PendingRequest pending) ? pending : null;

    /// <summary>Records that nothing was done for a request, or that what was done is certainly undone.</summary>
    public void MarkWaiting(PendingRequest pending) => Move(pending, PendingStage.Waiting);

    /// <summary>Records that a request was sent to the leader of a term.</summary>
    public void MarkForwarded(PendingRequest pending, ServerId leader, Term term, MonoTime now)
    {
        Move(pending, PendingStage.Forwarded);
        pending.SentTo = leader;
        pending.Term = term;
        pending.SentAt = now;
    }

    /// <summary>Records the index and the term at which a request was proposed.</summary>
    public void MarkProposed(PendingRequest pending, LogIndex index, Term term)
    {
        Move(pending, PendingStage.Proposed);
        pending.Index = index;
        pending.Term = term;
        _proposed[index] = pending;
    }

    /// <summary>Records that a request continues outside the log.</summary>
    public void MarkUnderWay(PendingRequest pending, PendingStage stage) => Move(pending, stage);

    /// <summary>Removes a request.</summary>
    public void Remove(PendingRequest pending)
    {
        Leave(pending);
        _all.Remove(pending.Command);

        // Code that still has a reference sees that the request is no longer under way.
        pending.Stage = PendingStage.Waiting;
    }

    /// <summary>
    /// Returns the requests in a stage, in order of identity. The list is valid until the next call, and its requests
    /// may be changed meanwhile.
    /// </summary>
    public List<PendingRequest> Of(PendingStage stage)
    {
        _buffer.Clear();
        _buffer.AddRange(_stages[(int)stage]);
        return _buffer;
    }

    private void Move(PendingRequest pending, PendingStage stage)
    {
        Leave(pending);
        pending.Stage = stage;
        Enter(pending);
    }

    // The identities of one origin increase, so most requests enter at the end and leave at the front.
    private void Enter(PendingRequest pending)
    {
        List<PendingRequest> stage = _stages[(int)pending.Stage];
        bool isLast = stage.Count == 0 || _order.Compare(stage[^1], pending) < 0;
        stage.Insert(isLast ? stage.Count : ~stage.BinarySearch(pending, _order), pending);
    }

    private void Leave(PendingRequest pending)
    {
        if (pending.Stage == PendingStage.Proposed && FindProposed(pending.Index) == pending)
        {
            _proposed.Remove(pending.Index);
        }

        List<PendingRequest> stage = _stages[(int)pending.Stage];
        stage.RemoveAt(stage[0] == pending ? 0 : stage.BinarySearch(pending, _order));
    }

    private sealed class CommandOrder : IComparer<PendingRequest>
    {
        public int Compare(PendingRequest? x, PendingRequest? y)
        {
            CommandId left = x!.Command;
            CommandId right = y!.Command;
            int order = left.Origin.CompareTo(right.Origin);
            order = order != 0 ? order : left.Incarnation.CompareTo(right.Incarnation);
            return order != 0 ? order : left.Sequence.CompareTo(right.Sequence);
        }
    }
}
