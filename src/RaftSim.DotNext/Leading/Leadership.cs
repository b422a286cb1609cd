using RaftSim.Raft;

namespace RaftSim.DotNext;

/// <summary>
/// Everything that a leader knows and does in one term. It is dropped with the leadership, so nothing of it can affect a
/// later term. Only the server's loop uses it.
/// </summary>
/// <param name="term">The term.</param>
internal sealed class Leadership(Term term)
{
    private static readonly Duration _changeRetry = Duration.Milliseconds(200);

    private readonly List<ulong> _reads = [];

    // The latest change of DotNext's members, which says whether it has succeeded, and the time at which it began.
    private Task<bool> _change = Task.FromResult(true);
    private MonoTime _changedAt;

    // The round that confirms the first reads, and their number. Reads that arrive during a round need the next one.
    private Task<bool>? _round;
    private int _roundReads;

    /// <summary>The term.</summary>
    public Term Term { get; } = term;

    /// <summary>Whether the server has been handed an entry of this term, and so all earlier ones.</summary>
    public bool HasCommitted { get; set; }

    /// <summary>The configuration that the server has asked for, until it is committed.</summary>
    public (LogIndex Index, Configuration Configuration)? Latest { get; set; }

    /// <summary>The index of the last configuration that was appended, by the server or by the engine.</summary>
    public LogIndex Appended { get; set; }

    /// <summary>The data folders of the servers that have answered a call, which proves that their nodes run.</summary>
    public HashSet<DiskId> Answered { get; } = [];

    /// <summary>The target of a transfer, and the time at which the transfer is given up.</summary>
    public (ServerId Target, MonoTime Until) Transfer { get; set; }

    /// <summary>Whether the target of the transfer has the whole log, and the others were asked to stand by.</summary>
    public bool HasYielded { get; set; }

    /// <summary>Whether the next change of DotNext's members may begin. One that has failed is not repeated at once.</summary>
    public bool MayChange(MonoTime now) => _change.IsCompleted && (_change.Result || now - _changedAt >= _changeRetry);

    /// <summary>Records a change of DotNext's members that has just begun.</summary>
    public void Begin(Task<bool> change, MonoTime now) => (_change, _changedAt) = (change, now);

    /// <summary>Adds a read to those that wait for a confirmation.</summary>
    public void AddRead(ulong context) => _reads.Add(context);

    /// <summary>
    /// Returns the reads that have been confirmed, and begins a round for the others. The reads of a round that has failed
    /// are part of the next one.
    /// </summary>
    /// <param name="confirm">Begins a round in a term. Its result says whether it has succeeded.</param>
    public ulong[] TakeReads(Func<Term, Task<bool>> confirm)
    {
        if (_round is { IsCompleted: false })
        {
            return [];
        }

        ulong[] confirmed = _round is { Result: true } ? [.. _reads.Take(_roundReads)] : [];
        _reads.RemoveRange(0, confirmed.Length);
        _roundReads = _reads.Count;
        _round = _roundReads > 0 ? confirm(Term) : null;
        return confirmed;
    }
}
