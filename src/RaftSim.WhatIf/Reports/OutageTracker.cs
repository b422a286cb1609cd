using System.Globalization;
using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Reports;

/// <summary>
/// Measures write outages. An outage begins when a client attempts a write, or the leader is lost or cannot commit. It ends when
/// a leader next commits anything, or is able to commit again while no write is pending.
/// </summary>
/// <param name="backend">The cluster.</param>
/// <param name="log">Receives the events.</param>
/// <param name="members">Tracks which members respond to the leader.</param>
internal sealed class OutageTracker(SimBackend backend, ReportEventLog log, MemberTracker members)
{
    // Writes that were in flight at the end may still complete, although no later one will.
    private const int CommitsToSurvive = 3;

    private Duration? _since;
    private bool _hadNoLeader;
    private bool _awaitsCommit;
    private LogIndex _committed;

    /// <summary>The minimum length of an outage that a report mentions.</summary>
    public static Duration ReportThreshold { get; } = Duration.Seconds(1);

    /// <summary>The longest outage; zero if there always was a leader, and no write waited for more than two polls.</summary>
    public Duration Longest { get; private set; }

    /// <summary>When writes stopped permanently; null if they did not.</summary>
    public Duration? LostAt { get; private set; }

    /// <summary>
    /// How long after the end of the run the pending writes completed; null if none was pending for long, or they never
    /// completed.
    /// </summary>
    public Duration? ResumedAfterEnd { get; private set; }

    // A write that is in flight at one poll is seen to complete only at the next.
    private bool IsOutage => _hadNoLeader || (_since is { } since && backend.SinceStart - since > Script.PollInterval * 2);

    /// <summary>Records a client's write attempt.</summary>
    public void OnWriteSent()
    {
        ExtraPoll();
        _since ??= backend.SinceStart;
        _awaitsCommit = true;
    }

    /// <summary>Called before a step executes. If the step blocks an in-flight write, the outage begins with the step.</summary>
    public void BeforeAction()
    {
        ExtraPoll();
        if (_since is not null && !IsOutage)
        {
            _since = backend.SinceStart;
        }
    }

    /// <summary>Records the changes since the last poll.</summary>
    public void Poll(int? leader)
    {
        bool canCommit = leader is int one && !backend.IsPaused(one) && members.QuorumMargin(one) >= 0;
        bool hasResumed = backend.Committed > _committed || (canCommit && !_awaitsCommit);
        if (leader is null)
        {
            _hadNoLeader = true;
            _awaitsCommit = true;
        }
        else if (hasResumed && _since is { } since)
        {
            if (IsOutage)
            {
                RecordOutage(since, backend.SinceStart, hasEnded: true);
            }

            _since = null;
            _hadNoLeader = false;
            _awaitsCommit = false;
        }

        if (!canCommit)
        {
            _since ??= backend.SinceStart;
        }

        _committed = backend.Committed;
    }

    /// <summary>Handles the end of a run that cannot continue.</summary>
    public void Abort(Duration end)
    {
        if (_since is { } since)
        {
            RecordOutage(since, end, hasEnded: false);
        }
    }

    /// <summary>
    /// Handles the end of the run. The run continues unrecorded until writes complete, so that an election in progress does not
    /// count as a loss, nor a leader without a majority as survival.
    /// </summary>
    public void End()
    {
        Duration end = backend.SinceStart;
        Duration? resumed = AwaitCommits(end + Duration.Seconds(10) + (backend.ElectionTimeout * 10));
        Duration since = _since ?? end;
        if (resumed is not { } at)
        {
            LostAt = since;
            RecordOutage(since, end, hasEnded: false);
        }
        else if (_hadNoLeader || at - since >= ReportThreshold)
        {
            ResumedAfterEnd = at - end;
            RecordOutage(since, at, hasEnded: false);
        }
    }

    // Leaderless time is measured at the regular polls and the outage must cover it, so extra polls are skipped after a leader
    // loss.
    private void ExtraPoll()
    {
        if (!_hadNoLeader)
        {
            Poll(backend.Leader);
        }
    }

    // Returns the time of the first commit; null unless there are enough of them before the limit.
    private Duration? AwaitCommits(Duration limit)
    {
        Duration? first = null;

        // This ends the trace before the first probe.
        backend.RunFor(Duration.Zero);
        int commits = 0;
        for (int probe = 0; commits < CommitsToSurvive; probe++)
        {
            if (backend.SinceStart >= limit)
            {
                return null;
            }

            if (backend.Leader is int leader)
            {
                string command = string.Create(CultureInfo.InvariantCulture, $"after the end {probe}");
                backend.Request(leader, new ProposeRequest(Encoding.UTF8.GetBytes(command)));
            }

            _committed = backend.Committed;
            backend.RunFor(Script.PollInterval);
            if (backend.Committed > _committed && backend.Leader is not null)
            {
                first ??= backend.SinceStart;
                commits++;
            }
        }

        return first;
    }

    private void RecordOutage(Duration since, Duration until, bool hasEnded)
    {
        Duration outage = until - since;
        if (outage > Longest)
        {
            Longest = outage;
        }

        if (outage < ReportThreshold && LostAt is null)
        {
            return;
        }

        // An outage that never ends gets a different key, so that it is not folded as a repetition of an earlier one.
        log.Add(log.Create(ReportEventKind.WritesStop, "writes stop", -1, hasEnded ? "" : " last") with { At = since });
        if (hasEnded)
        {
            string template = $"writes resume after {RunReport.Round(outage)}";
            log.Add(log.Create(ReportEventKind.WritesResume, template) with { Outage = outage });
        }
    }
}
