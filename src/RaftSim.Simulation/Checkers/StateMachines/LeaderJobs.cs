using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>Checks the guarantees for leader jobs that docs/guides/SERVICES.md lists.</summary>
/// <param name="history">The committed log.</param>
internal sealed class LeaderJobs(CommitHistory history) : IBuiltInChecker
{
    public const string InvariantName = "leader-jobs";

    // Every step of a leader scans the latest runs, so a long simulation must not keep all.
    private const int RunsKept = 16;

    private readonly List<JobRun> _runs = [];

    /// <inheritdoc/>
    public string Name => InvariantName;

    /// <inheritdoc/>
    public bool? HasJudged => _runs.Count > 0;

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners) => listeners.JobStepped += (seen, now) => CheckRunning(seen, now);

    /// <summary>Checks a job that is running at the given real time.</summary>
    public void CheckRunning(in JobObservation seen, Duration now)
    {
        RaftStatus status = seen.Status;
        Require(status.Role == RaftRole.Leader, seen, "does not lead");
        Require(status.TransferTarget.IsNone && !seen.IsStopping, seen, "transfers its leadership or stops");
        Require(seen.Remaining > Duration.Zero && seen.Remaining <= seen.ElectionTimeout, seen,
            "its leader session is over or too long");
        Require(seen.Entry > LogIndex.Zero && seen.Entry <= history.Last && history.EntryAt(seen.Entry).Term == status.Term,
            seen, "that is not the index of a committed entry of its term");
        foreach (RestoreHistory.CompletedRestore restored in history.Restores.Committed)
        {
            Require(restored.Index < seen.Entry || restored.Index > status.HandedOut, seen, "a state was restored since");
        }

        bool isNew = true;
        foreach (JobRun run in _runs)
        {
            isNew &= run.FencingToken != seen.FencingToken || run.Term != status.Term;

            // The slowest clock needs less than an election timeout for a whole leadership session.
            if (run.Term > status.Term && now + seen.Remaining > run.BeganAt + seen.ElectionTimeout)
            {
                Require(false, seen, $"the job of term {run.Term} began {now - run.BeganAt} ago, and {seen.Remaining} are left");
            }
        }

        if (isNew)
        {
            CheckStart(seen, now);
        }
    }

    private void CheckStart(in JobObservation seen, Duration now)
    {
        foreach (JobRun run in _runs)
        {
            bool isEarlier = run.Term <= seen.Status.Term;
            bool isInOrder = isEarlier ? run.FencingToken < seen.FencingToken : run.FencingToken > seen.FencingToken;
            if (!isInOrder)
            {
                Require(false, seen, $"a job of term {run.Term} had {run.FencingToken}");
            }
        }

        for (LogIndex index = seen.Applied.Next; index < seen.Entry; index = index.Next)
        {
            LogEntry entry = history.EntryAt(index);
            if (entry.Kind == EntryKind.Command && WireCodec.DecodeCommand(entry.Payload) is UserCommand or SessionCommand)
            {
                Require(false, seen, $"its state machine has not applied index {index}");
            }
        }

        _runs.Add(new JobRun(seen.Status.Term, seen.FencingToken, now));
        _runs.RemoveRange(0, Math.Max(0, _runs.Count - RunsKept));
    }

    private void Require(bool holds, in JobObservation seen, string message)
    {
        if (!holds)
        {
            throw new ViolationException(Name, $"server {seen.Server} runs the leader's job in term {seen.Status.Term} with the "
                + $"fencing token {seen.FencingToken}, but {message}");
        }
    }

    private readonly record struct JobRun(Term Term, ulong FencingToken, Duration BeganAt);
}
