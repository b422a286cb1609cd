using RaftSim.Raft;
using RaftSim.Runtime;

namespace RaftSim.DotNext;

// How a server comes to run a node of DotNext. The leader calls every configured server by its identity, and so does a member
// that has no leader. A call carries a configuration.
//
// While the cluster forms, that is the first configuration. A server that stores it is a full member with an empty log, as in
// Raft, so any majority of the first servers can elect a leader. A server that joins later only learns from the call which
// servers may get its vote, and does not campaign before the log has shown it the members.
internal sealed partial class DotNextConsensus
{
    // The server stores these values for the engine, as the term of its hard state. They mean that it belongs to a
    // cluster, and that DotNext's own files exist.
    private const ulong IsMember = 1;
    private const ulong HasFiles = 2;

    // The index of the first configuration in the server's own log. In DotNext's log, every configuration has a higher one.
    private static readonly LogIndex _firstIndex = new(1);

    private readonly Queue<LogBatch> _toWrite = new();
    private ulong _writing;
    private ulong _written;
    private LogEntry? _first;

    // The names for which a server that joins later votes at first.
    private string[]? _callers;

    // On the server that has just formed the cluster, until its node starts: the servers that have answered.
    private HashSet<DiskId>? _firstAnswers;
    private (ServerId From, Term Term, MonoTime At)? _leaderCall;

    // The last server that has called as the winner of an election, before it has committed an entry and leads.
    private ServerId _winner;

    // The last entry that was known to be committed at the start, and the last one of these that agrees on a skip.
    private (LogIndex Last, LogIndex Skip)? _replayEnd;

    /// <summary>Makes this server the first leader. The server calls this only after it has formed the cluster.</summary>
    public void Campaign(MonoTime now)
    {
        if (_node is null && _first is not null)
        {
            _firstAnswers = [_start.Disk];
        }
    }

    /// <inheritdoc/>
    public void Receive(in RaftMessage message, MonoTime now)
    {
        _now = MonoTime.Max(_now, now);
        switch (message.Kind)
        {
            case RaftMessageKind.Heartbeat:
                HandleCall(message);
                break;
            case RaftMessageKind.HeartbeatReply:
                _firstAnswers?.Add(message.Disk);
                _leadership?.Answered.Add(message.Disk);
                break;
            case RaftMessageKind.StandBy when !((long)message.Term.Value < _node?.Term):
                StandBy(message.Term);
                break;
        }
    }

    /// <inheritdoc/>
    public void WriteCompleted(ulong sequence, MonoTime now)
    {
        _written = Math.Max(_written, sequence);
        OpenIfDue();
    }

    // A call of a server that does not lead has no term. It also carries the committed members, with their version,
    // and the present term as LogTerm if the server has won its election.
    private void Call()
    {
        bool isLeaderless = _node is { IsStarted: true } ? Leader.IsNone : _firstAnswers is not null;
        if (_leadership is null && !isLeaderless)
        {
            return;
        }

        LogEntry[] carried = Carried() is { } entry ? [entry] : [];
        LogIndex version = default;
        if (_leadership is null && carried is [{ } first] && _node?.Members.Current is (var list, > MemberFile.First and var at))
        {
            carried = [first, new(first.Index.Next, default, EntryKind.Noop, list.Bytes)];
            version = new((ulong)at);
        }

        foreach (ConfiguredServer server in Configuration.Servers)
        {
            if (server.Id != _start.Id)
            {
                _messages.Add(new()
                {
                    Kind = RaftMessageKind.Heartbeat, From = _start.Id, To = server.Id, Term = Leads ? Term : Term.Zero,
                    Index = carried is [{ } one, ..] ? one.Index.Previous : default, Entries = carried, Commit = version,
                    LogTerm = !Leads && _node?.Log.LedTerm == (long)Term.Value ? Term : Term.Zero,
                });
            }
        }
    }

    // An earlier release formed a cluster of one member, which committed entries alone. There, servers with the first
    // configuration and empty logs would be a second majority. The version of the members shows which kind it is.
    private LogEntry? Carried()
    {
        if (_first is not null && (_node is null || _node.Members.Version == MemberFile.First))
        {
            return _first;
        }

        return _settledIndex > _firstIndex ? new(_settledIndex, default, EntryKind.Configuration, _settled.Payload) : null;
    }

    private void HandleCall(in RaftMessage call)
    {
        if (call.Term != Term.Zero && !(call.Term < _leaderCall?.Term))
        {
            _leaderCall = (call.From, call.Term, _now);
        }

        if (call.LogTerm != Term.Zero && call.LogTerm >= Term)
        {
            _winner = call.From;
        }

        if (_node is { IsStarted: true })
        {
            AdoptMembers(_node, call);
            _messages.Add(new()
            {
                Kind = RaftMessageKind.HeartbeatReply, From = _start.Id, To = call.From, Term = call.Term, Disk = call.Disk,
            });
        }
        else if (_node is null && _first is null)
        {
            Join(call);
        }
    }

    // DotNext learns of a new member only from a leader, and refuses its requests for votes until then. If that member has
    // the longest log, no server could be elected. The newer members are safe to use: their entry is committed, so every
    // majority of them has a server with that entry, which votes for no shorter log.
    private void AdoptMembers(DotNextNode node, in RaftMessage call)
    {
        long version = (long)call.Commit.Value;
        if (_leadership is null && version > node.Members.Version && call.Entries.Span is [_, { } members]
            && MemberList.TryDecode(members.Payload) is { } list)
        {
            node.Members.Save(list, version);
        }
    }

    // A member has called this server by its identity, so the server belongs to the cluster from now on.
    private void Join(in RaftMessage call)
    {
        LogEntry[] toStore = [];
        if (call.Entries.Span is not [{ Kind: EntryKind.Configuration } entry, ..])
        {
            // A leader of an earlier release sends no configuration. Its name is its address.
            _callers = _start.AddressOf(call.From) is { IsNone: false } address ? [address.Value] : _callers;
        }
        else if (NamedConfiguration.TryDecode(entry.Payload) is not { } carried)
        {
            return;
        }
        else if (entry.Index == _firstIndex && _writing < IsMember)
        {
            toStore = [new(_firstIndex, new(IsMember), EntryKind.Configuration, carried.Payload)];
            AdoptFirst(toStore[0]);
        }
        else
        {
            _callers = [.. carried.Names];
        }

        if (_writing < IsMember)
        {
            Write(IsMember, toStore);
        }

        OpenIfDue();
    }

    private void AdoptFirst(LogEntry first)
    {
        _first = first;
        Adopt(_firstIndex, default, first.Payload);
    }

    // The first leader waits for a majority, because DotNext would end its term at once without one.
    private void OpenIfDue()
    {
        if (_node is not null || _written != IsMember || _firstAnswers?.Count < Configuration.Quorum)
        {
            return;
        }

        if (_first is not null)
        {
            Open((MemberList.Of(_settled.Names), MemberFile.First));
        }
        else if (_callers is not null)
        {
            Open((MemberList.Of([.. _callers, _services.Address.Value]), MemberFile.Provisional));
        }
    }

    private void Open((MemberList, long)? first)
    {
        try
        {
            _node = new DotNextNode(_services, _options, _start.Disk, _snapshot, first);
            _engine.LogOpened(_node.Log);
        }
        catch (Exception e) when (e is ServerFailedException or IOException or UnauthorizedAccessException)
        {
            _services.Fail(e as ServerFailedException ?? new($"{_services.Folder} cannot be used: {e.Message}", e));
        }
    }

    // The node acknowledges nothing before the server knows that it has to open the files after a crash.
    private void NoteReplay()
    {
        if (_replayEnd is null && _written >= HasFiles && _node?.Replay is { IsCompleted: true, Result: true })
        {
            _replayEnd = (_node.Entries.HandOver.Last, _node.Entries.HandOver.LastSkip);
            _beatAt = _now;
        }
    }

    // The node starts when the log has shown its name. A server that is removed and added at another address gets a new one.
    private void StartIfDue(DotNextNode node)
    {
        string name = _name ?? _services.Address.Value;
        if (_handedOut >= _replayEnd?.Last
            && (node.Name is null || (node.IsStarted && !string.Equals(node.Name, name, StringComparison.Ordinal))))
        {
            StartRole role = MayCampaign(node) ? StartRole.Member : StartRole.StandBy;
            node.Start(name, _firstAnswers is null ? role : StartRole.FirstLeader);
            _firstAnswers = null;
        }
    }

    // A server that is catching up may find its address among earlier members, where it was the name of another server.
    private bool MayCampaign(DotNextNode node) => !IsDisplaced && _name is not null
        && (node.Members.Version > MemberFile.Provisional || node.Members.List.IsOnly(_name));

    private void Write(ulong state, LogEntry[] entries)
    {
        _writing = state;
        ReadOnlyMemory<LogEntry>[] slices = entries.Length > 0 ? [entries] : [];
        _toWrite.Enqueue(new LogBatch(state, null, new HardState(new(state), default), null, slices));
    }

    private LogBatch? TakeWrite()
    {
        if (_node is not null && _writing < HasFiles)
        {
            Write(HasFiles, []);
        }

        return _toWrite.TryDequeue(out LogBatch batch) ? batch : null;
    }
}
