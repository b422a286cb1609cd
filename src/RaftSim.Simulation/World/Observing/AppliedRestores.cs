using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>The restores that any server has applied. Each may add an offset to the indexes that clients see.</summary>
internal sealed class AppliedRestores
{
    private readonly List<(LogIndex From, ulong Offset)> _offsets = [(LogIndex.Zero, 0)];
    private readonly SortedSet<LogIndex> _commits = [];

    // The first restore from which session ids are client indexes.
    private (LogIndex Index, LogIndex ClientIndex)? _firstRaise;

    /// <inheritdoc cref="SimWorld.Restores"/>
    public int Count => _commits.Count;

    /// <summary>What clients see added to the index of a new entry.</summary>
    public ulong IndexOffset => _offsets[^1].Offset;

    /// <summary>Returns the log index at which a session must have been opened; 0 if no session may have that id.</summary>
    public LogIndex OpeningOf(LogIndex session) => _firstRaise switch
    {
        { } raise when session > raise.ClientIndex => ToLogIndex(session),
        { } raise when session >= raise.Index => LogIndex.Zero,
        _ => session,
    };

    /// <summary>Converts a client-visible index to a log index.</summary>
    public LogIndex ToLogIndex(LogIndex clientIndex)
    {
        int at = _offsets.Count - 1;
        while (_offsets[at].From + _offsets[at].Offset > clientIndex)
        {
            at--;
        }

        return new(clientIndex.Value - _offsets[at].Offset);
    }

    /// <summary>Records the last step of a restore, when a server applies it.</summary>
    public void Record(in AppliedEntry commit)
    {
        _commits.Add(commit.Index);
        if (commit.RestoreIndexOffset > IndexOffset)
        {
            _offsets.Add((commit.Index, commit.RestoreIndexOffset));
        }

        if (commit.Restore!.RaisesIndexes)
        {
            _firstRaise ??= (commit.Index, commit.Index + commit.RestoreIndexOffset);
        }
    }
}
