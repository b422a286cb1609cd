using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the ordering that state machines rely on for leases and fencing tokens. All servers apply a command with the same
/// cluster time and client-visible index (its log index plus the restore index offset). Cluster time is monotonic and never
/// runs faster than real time. After a restore, client-visible indexes are above those of the saved state.
/// </summary>
/// <param name="now">The real time.</param>
/// <param name="areClocksInBounds">Whether clocks drift no more than the servers assume.</param>
internal sealed class CommandOrder(Func<Duration> now, Func<bool> areClocksInBounds) : IChecker
{
    // The tolerance for rounding to the resolution of a TimeSpan, and for the first timestamp.
    private static readonly Duration _rounding = Duration.Microseconds(2);

    private readonly PagedList<(TimeSpan Time, ulong Offset)> _commands = new();
    private readonly List<(LogIndex From, ulong Offset)> _shifts = [(LogIndex.Zero, 0)];
    private (LogIndex Index, TimeSpan Time) _last;

    // The smallest difference so far between a command's cluster time and the real time of its request. Cluster time never runs
    // faster than real time, so no later command may be further ahead when it is applied.
    private (Duration Ahead, LogIndex Index)? _bound;

    /// <inheritdoc/>
    public string Name => "command-order";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>Converts a client-visible index to a log index.</summary>
    public LogIndex ToLogIndex(LogIndex clientIndex)
    {
        int at = _shifts.Count - 1;
        while (_shifts[at].From + _shifts[at].Offset > clientIndex)
        {
            at--;
        }

        return new(clientIndex.Value - _shifts[at].Offset);
    }

    /// <summary>Handles the last step of a restore, when a server applies it.</summary>
    public void Restored(in AppliedEntry commit)
    {
        if (commit.IndexShift > _shifts[^1].Offset)
        {
            _shifts.Add((commit.Index, commit.IndexShift));
        }

        LogIndex clientIndex = commit.Index + commit.IndexShift;
        if (commit.ClusterTime > TimeSpan.Zero && clientIndex <= commit.Restore!.SavedIndex)
        {
            throw new ViolationException(Name, $"indexes continue at {clientIndex} after the restore of a state that had "
                + $"reached {commit.Restore.SavedIndex}");
        }
    }

    /// <inheritdoc/>
    public void Applied(in AppliedObservation observation)
    {
        AppliedEntry entry = observation.Entry;
        int slot = checked((int)entry.Index.Value - 1);
        if (entry.Index <= _last.Index)
        {
            Require(_commands[slot] == (entry.ClusterTime, entry.IndexShift), observation, "another server saw it differently");
            return;
        }

        Require(entry.ClusterTime >= _last.Time, observation, "the time has gone back");
        Require(entry.IndexShift == _shifts[^1].Offset, observation, "its index does not follow from the last restore");
        if (_bound is var (ahead, index) && Duration.FromTimeSpan(entry.ClusterTime) - now() > ahead + _rounding
            && areClocksInBounds())
        {
            Require(false, observation, $"more time has passed for the cluster than in reality since index {index}");
        }

        HasJudged |= _bound is not null;
        _commands.Put(slot, (entry.ClusterTime, entry.IndexShift));
        _last = (entry.Index, entry.ClusterTime);
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        // Session commands are excluded: a retry may get the reply of an entry that was timestamped before this request.
        if (observation is { Request: ProposeRequest { Session: null }, Reply: CommandReply reply } && reply.Index <= _last.Index)
        {
            Duration ahead = Duration.FromTimeSpan(_commands[checked((int)reply.Index.Value - 1)].Time) - observation.AskedAt;
            _bound = _bound?.Ahead <= ahead ? _bound : (ahead, reply.Index);
        }
    }

    private void Require(bool holds, in AppliedObservation seen, string message)
    {
        if (!holds)
        {
            throw new ViolationException(Name, $"server {seen.Server} applied index {seen.Entry.Index} as "
                + $"{seen.Entry.Index + seen.Entry.IndexShift} at the time {Duration.FromTimeSpan(seen.Entry.ClusterTime)}, "
                + $"but {message}");
        }
    }
}
