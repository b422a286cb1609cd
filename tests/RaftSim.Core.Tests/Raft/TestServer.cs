using RaftSim.Raft;

namespace RaftSim.Core.Tests.Raft;

/// <summary>
/// One server under test, with a disk on which the test completes the writes. Every message that the server sends is
/// checked against that disk: no message may depend on data that a crash could still lose.
/// </summary>
internal sealed class TestServer
{
    private readonly RaftOptions _options;
    private readonly Prng _prng;
    private readonly List<LogBatch> _writes = [];
    private List<LogEntry> _snapshotState = [];
    private ulong _incarnation;

    public TestServer(RaftOptions options, Prng prng, IEnumerable<LogEntry> disk, HardState hardState = default)
    {
        _options = options;
        _prng = prng;
        Disk.AddRange(disk);
        DiskHardState = hardState;
        Node = Start();
    }

    public ServerId Id => _options.Self;

    public RaftNode Node { get; private set; }

    public RaftStatus Status => Node.Status;

    public MonoTime Now { get; private set; }

    /// <summary>The entries on disk, which survive a crash.</summary>
    public List<LogEntry> Disk { get; } = [];

    /// <summary>The position before the first entry of <see cref="Disk"/>; survives a crash.</summary>
    public LogPosition DiskStart { get; private set; }

    /// <summary>The snapshot on disk, which survives a crash.</summary>
    public SnapshotHandle? DiskSnapshot { get; private set; }

    /// <summary>The last snapshot that the node asked to fetch.</summary>
    public SnapshotOffer? Offer { get; private set; }

    /// <summary>The term and the vote on disk, which survive a crash.</summary>
    public HardState DiskHardState { get; private set; }

    /// <summary>The number of pending batches.</summary>
    public int WritesUnderWay => _writes.Count;

    /// <summary>The pending batches, oldest first.</summary>
    public IReadOnlyList<(ulong Sequence, HardState? HardState, LogIndex? TruncateFrom, LogEntry[] Entries)> Writes =>
        [.. _writes.Select(w => (w.Sequence, w.HardState, w.TruncateFrom, w.Entries.Span[0].ToArray()))];

    /// <summary>Sent messages that the test has not taken yet.</summary>
    public List<RaftMessage> Sent { get; } = [];

    /// <summary>The round of the latest request for pre-votes, which a reply must echo.</summary>
    public ulong PreVoteRound { get; private set; }

    /// <summary>The entries that this incarnation handed out as committed.</summary>
    public List<LogEntry> Committed { get; } = [];

    /// <summary>The reads that were confirmed.</summary>
    public List<ReadReady> Reads { get; } = [];

    /// <summary>The terms of the log in memory, from its first entry on.</summary>
    public ulong[] LogTerms => Enumerable.Range(1, (int)(Status.LastIndex - Status.LogStart.Index))
        .Select(i => Node.TermAt(Status.LogStart.Index + (ulong)i).Value).ToArray();

    public void Step(in RaftMessage message)
    {
        Node.Step(message, Now);
        Pump();
    }

    public void Tick(MonoTime now)
    {
        Now = MonoTime.Max(Now, now);
        Node.Tick(Now);
        Pump();
    }

    public void Sleep(Duration span) => Tick(Now + span);

    /// <summary>Lets time pass without firing timers, so that the next message arrives at that time.</summary>
    public void PassTo(MonoTime now) => Now = MonoTime.Max(Now, now);

    /// <summary>Lets time pass to the next deadline.</summary>
    public void TickToDeadline()
    {
        Assert.NotEqual(MonoTime.Never, Node.NextDeadline);
        Tick(Node.NextDeadline);
    }

    public ProposeOutcome Propose(params byte[] payload)
    {
        ProposeOutcome outcome = Node.Propose([new Proposal(payload)], Now);
        Pump();
        return outcome;
    }

    public ProposeOutcome Change(
        ConfigurationChangeKind kind, ServerId server, string address = "", DiskId disk = default)
    {
        ProposeOutcome outcome = Node.ChangeConfiguration(new(kind, server, new ServerAddress(address), disk), Now);
        Pump();
        return outcome;
    }

    /// <summary>Carries out all output of the node, except that writes stay pending.</summary>
    public void Pump()
    {
        while (Node.TryTakeReady(out Ready ready))
        {
            foreach (RaftMessage message in ready.Messages)
            {
                CheckRestsOnDisk(message);
                Sent.Add(message);
                PreVoteRound = message.Kind == RaftMessageKind.PreVote ? message.Round : PreVoteRound;
            }

            foreach (ReadOnlyMemory<LogEntry> slice in ready.Committed)
            {
                Committed.AddRange(slice.ToArray());
            }

            Reads.AddRange(ready.Reads);
            Offer = ready.Install ?? Offer;
            if (ready.Write is { } batch)
            {
                LogEntry[] entries = batch.Entries.ToArray().SelectMany(s => s.ToArray()).ToArray();
                Assert.False(
                    batch.HardState is null && batch.TruncateFrom is null && batch.RestartAt is null && entries.Length == 0,
                    "an empty batch");
                _writes.Add(batch with { Entries = new ReadOnlyMemory<LogEntry>[] { entries } });
            }
        }

        if (Committed.Count > 0)
        {
            Node.Applied(Committed[^1].Index, Now);
        }
    }

    /// <summary>Makes the oldest batches durable and reports them with one completion.</summary>
    public void CompleteWrites(int count = int.MaxValue)
    {
        ulong last = 0;
        for (; count > 0 && _writes.Count > 0; count--)
        {
            last = Persist();
        }

        if (last > 0)
        {
            Node.WriteCompleted(last, Now);
            Pump();
        }
    }

    /// <summary>Completes writes until none are pending.</summary>
    public void Flush()
    {
        while (_writes.Count > 0)
        {
            CompleteWrites();
        }
    }

    /// <summary>
    /// Restarts the server with only its disk. Of the pending writes, only the oldest <paramref name="surviving"/>
    /// reach the disk.
    /// </summary>
    public void Crash(int surviving = 0)
    {
        for (; surviving > 0 && _writes.Count > 0; surviving--)
        {
            Persist();
        }

        _writes.Clear();
        Sent.Clear();
        Committed.Clear();
        Committed.AddRange(_snapshotState);
        Reads.Clear();
        Offer = null;
        Node = Start();
    }

    /// <summary>Takes a snapshot of everything applied, and shortens the log on disk like the one in memory.</summary>
    public void TakeSnapshot()
    {
        SnapshotHandle snapshot = Node.DescribeSnapshot(Status.Applied);
        DiskSnapshot = snapshot;
        _snapshotState = [.. Committed];
        Node.SnapshotTaken(snapshot, Now);
        Pump();
        if (_writes.Count == 0 && Status.LogStart.Index > DiskStart.Index)
        {
            Disk.RemoveRange(0, (int)(Status.LogStart.Index - DiskStart.Index));
            DiskStart = Status.LogStart;
        }
    }

    /// <summary>
    /// Fetches the offered snapshot from its source: stores it durably, then reports it to the engine.
    /// </summary>
    public void Fetch(TestServer source, bool crashes = false)
    {
        Offer = null;
        if (source.DiskSnapshot is not { } snapshot || snapshot.Last.Index <= Status.Commit)
        {
            return;
        }

        DiskSnapshot = snapshot;
        _snapshotState = [.. source._snapshotState];
        if (crashes)
        {
            Crash();
            return;
        }

        Install(snapshot, _snapshotState);
    }

    /// <summary>Stores a snapshot and its state, and reports it to the engine.</summary>
    public void Install(SnapshotHandle snapshot, List<LogEntry> state)
    {
        DiskSnapshot = snapshot;
        _snapshotState = state;
        Committed.Clear();
        Committed.AddRange(state);
        Node.SnapshotInstalled(snapshot, Now);
        Pump();
    }

    /// <summary>
    /// Whether the disk holds the entry at an index, either in the snapshot or with the given term in the log.
    /// </summary>
    public bool HoldsOnDisk(LogIndex index, Term term)
    {
        if (index <= (DiskSnapshot?.Last.Index ?? LogIndex.Zero))
        {
            return true;
        }

        return index > DiskStart.Index && index <= DiskStart.Index + (ulong)Disk.Count
            && Disk[(int)(index - DiskStart.Index) - 1].Term == term;
    }

    /// <summary>Loses the disk as well, and starts again as a new server.</summary>
    public void Wipe()
    {
        Disk.Clear();
        DiskHardState = default;
        DiskStart = default;
        DiskSnapshot = null;
        _snapshotState = [];
        Crash();
    }

    /// <summary>Copies the log on disk, and returns what restarts the server with that copy.</summary>
    public Action CopyDisk()
    {
        (LogEntry[] entries, HardState hardState) = ([.. Disk], DiskHardState);
        return () =>
        {
            Wipe();
            Disk.AddRange(entries);
            DiskHardState = hardState;
            Crash();
        };
    }

    /// <summary>Returns the messages sent so far and forgets them.</summary>
    public RaftMessage[] TakeSent()
    {
        RaftMessage[] sent = [.. Sent];
        Sent.Clear();
        return sent;
    }

    private RaftNode Start() => new(
        _options,
        new RecoveredState { HardState = DiskHardState, Snapshot = DiskSnapshot, LogStart = DiskStart, Entries = [.. Disk] },
        _prng.Derive(++_incarnation),
        Now);

    private ulong Persist()
    {
        LogBatch batch = _writes[0];
        _writes.RemoveAt(0);
        DiskHardState = batch.HardState ?? DiskHardState;
        if (batch.RestartAt is { } start)
        {
            Disk.Clear();
            DiskStart = start;
        }

        if (batch.TruncateFrom is { } from)
        {
            int keep = (int)(from.Previous - DiskStart.Index);
            Disk.RemoveRange(keep, Disk.Count - keep);
        }

        foreach (LogEntry entry in batch.Entries.Span[0].Span)
        {
            Assert.Equal(DiskStart.Index + ((ulong)Disk.Count + 1), entry.Index);
            Disk.Add(entry);
        }

        return batch.Sequence;
    }

    // Dissertation figure 3.1: a server updates persistent state on stable storage before it responds.
    private void CheckRestsOnDisk(in RaftMessage m)
    {
        bool isHypothetical = m.Kind == RaftMessageKind.PreVote || m is { Kind: RaftMessageKind.PreVoteReply, Reject: false };
        Assert.True(isHypothetical || m.Term <= DiskHardState.Term, $"{Id} tells term {m.Term}, disk has {DiskHardState}: {m}");
        bool isCurrent = m.Term == DiskHardState.Term;
        if (m is { Kind: RaftMessageKind.VoteReply, Reject: false } && isCurrent)
        {
            Assert.Equal(m.To, DiskHardState.Vote);
        }

        if (m.Kind == RaftMessageKind.Vote && isCurrent)
        {
            Assert.Equal(Id, DiskHardState.Vote);
        }

        if (m is { Kind: RaftMessageKind.AppendReply, Reject: false } && isCurrent && m.Index > LogIndex.Zero)
        {
            Term term = m.Index < Status.LogStart.Index ? Term.Zero : Node.TermAt(m.Index);
            Assert.True(HoldsOnDisk(m.Index, term), $"{Id} acknowledges {m.Index} of term {term}, which its disk lacks");
        }
    }
}
