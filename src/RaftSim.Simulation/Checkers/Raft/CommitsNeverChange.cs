namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Compares the commits of every server with those of the first one that reported them: a committed entry never changes
/// (dissertation §3.6).
/// </summary>
/// <param name="history">The record, which has been offered each observation before.</param>
internal sealed class CommitsNeverChange(CommitHistory history) : IChecker
{
    // The end of the record before the current observation.
    private LogIndex _last = history.Last;

    /// <inheritdoc/>
    public string Name => CommitHistory.InvariantName;

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (history.Returned?.Number == observation.Server)
        {
            return;
        }

        LogIndex before = observation.Before.Commit;
        LogIndex commit = observation.Now.Commit;
        if (observation.ChangedFrom <= before)
        {
            throw new ViolationException(Name, $"server {observation.Server} changed its log from index "
                + $"{observation.ChangedFrom} on, but knew that everything up to {before} was committed");
        }

        if (commit == before)
        {
            return;
        }

        if (commit < before)
        {
            throw new ViolationException(
                Name, $"the commit index of server {observation.Server} fell from {before} to {commit}");
        }

        if (commit > observation.Log.LastIndex)
        {
            throw new ViolationException(Name, $"server {observation.Server} says that index {commit} is committed, "
                + $"but its log ends at {observation.Log.LastIndex}");
        }

        LogIndex known = LogIndex.Min(commit, history.Last);
        HasJudged |= LogIndex.Min(commit, _last) > before;
        if (observation.Log.HashAt(known) != history.HashAt(known))
        {
            throw new ViolationException(Name, $"server {observation.Server} says that its log is committed up to {commit}, "
                + $"but it differs from what was committed before: {history.FirstDifference(observation.Log, known)}");
        }

        _last = history.Last;
    }
}
