using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the ordering that state machines rely on for leases and fencing tokens. All servers apply a command with the same
/// cluster time and client-visible index (its log index plus the restore index offset). Cluster time is monotonic and never
/// runs faster than real time. After a restore, client-visible indexes are above those of the saved state.
/// </summary>
/// <param name="restores">The restores so far.</param>
/// <param name="now">The real time.</param>
/// <param name="areClocksInBounds">Whether clocks drift no more than the servers assume.</param>
internal sealed class CommandOrder(AppliedRestores restores, Func<Duration> now, Func<bool> areClocksInBounds) : IBuiltInChecker
{
    // The tolerance for rounding to the resolution of a TimeSpan, and for the first timestamp.
    private static readonly Duration _rounding = Duration.Microseconds(2);

    private readonly PagedList<(TimeSpan Time, ulong Offset)> _commands = new();
    private (LogIndex Index, TimeSpan Time) _last;

    // The smallest difference so far between a command's cluster time and the real time of its request. Cluster time never runs
    // faster than real time, so no later command may be further ahead when it is applied.
    private (Duration Ahead, LogIndex Index)? _leadBound;

    /// <inheritdoc/>
    public string Name => "command-order";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners) => listeners.EntryApplied += (_, in entry, in _) => CheckRestore(entry);

    /// <summary>Checks the indexes after an entry that is the last step of a restore.</summary>
    public void CheckRestore(in AppliedEntry entry)
    {
        LogIndex clientIndex = entry.Index + entry.RestoreIndexOffset;
        if (entry.Restore is { Verb: RestoreVerb.Commit } step && entry.ClusterTime > TimeSpan.Zero
            && clientIndex <= step.SavedIndex)
        {
            throw new ViolationException(
                Name, $"indexes continue at {clientIndex} after the restore of a state that had reached {step.SavedIndex}");
        }
    }

    /// <inheritdoc/>
    public void Applied(in AppliedObservation observation)
    {
        AppliedEntry entry = observation.Entry;
        int slot = checked((int)entry.Index.Value - 1);
        if (entry.Index <= _last.Index)
        {
            Require(
                _commands[slot] == (entry.ClusterTime, entry.RestoreIndexOffset), observation,
                "another server saw it differently");
            return;
        }

        Require(entry.ClusterTime >= _last.Time, observation, "the time has gone back");
        Require(
            entry.RestoreIndexOffset == restores.IndexOffset, observation,
            "its index does not follow from the last restore");
        if (_leadBound is var (ahead, index) && Duration.FromTimeSpan(entry.ClusterTime) - now() > ahead + _rounding
            && areClocksInBounds())
        {
            Require(false, observation, $"more time has passed for the cluster than in reality since index {index}");
        }

        HasJudged |= _leadBound is not null;
        _commands.Put(slot, (entry.ClusterTime, entry.RestoreIndexOffset));
        _last = (entry.Index, entry.ClusterTime);
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        // Sessions and keys are excluded: a retry may get the reply of an entry that was timestamped before this request.
        if (observation is { Request: ProposeRequest { Session: null, Key: null }, Reply: CommandReply reply }
            && reply.Index <= _last.Index)
        {
            Duration ahead = Duration.FromTimeSpan(_commands[checked((int)reply.Index.Value - 1)].Time) - observation.AskedAt;
            if (_leadBound is null || _leadBound.Value.Ahead > ahead)
            {
                _leadBound = (ahead, reply.Index);
            }
        }
    }

    private void Require(bool holds, in AppliedObservation seen, string message)
    {
        if (!holds)
        {
            throw new ViolationException(Name, $"server {seen.Server} applied index {seen.Entry.Index} as "
                + $"{seen.Entry.Index + seen.Entry.RestoreIndexOffset} at the time "
                + $"{Duration.FromTimeSpan(seen.Entry.ClusterTime)}, but {message}");
        }
    }
}
