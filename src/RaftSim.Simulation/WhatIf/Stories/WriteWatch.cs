using System.Globalization;
using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Simulation.Stories;

/// <summary>
/// Measures for how long writes stop. An outage begins when a caller tries a write, or the leader is lost or cannot commit. It
/// ends when a leader next commits anything, or can do so again while no write waits.
/// </summary>
/// <param name="stage">The cluster.</param>
/// <param name="notes">Receives the events.</param>
/// <param name="members">Knows which members answer the leader.</param>
internal sealed class WriteWatch(Stage stage, StoryNotes notes, MemberWatch members)
{
    // Writes that were under way at the end may still complete, although no later one will.
    private const int CommitsToSurvive = 3;

    private Duration? _since;
    private bool _hadNoLeader;
    private bool _awaitsCommit;
    private LogIndex _committed;

    /// <summary>From this length on, a story mentions an outage.</summary>
    public static Duration Noticeable { get; } = Duration.Seconds(1);

    /// <summary>The longest outage; zero if there always was a leader, and no write waited for more than two looks.</summary>
    public Duration Longest { get; private set; }

    /// <summary>When writes stopped for good; null if they did not.</summary>
    public Duration? LostAt { get; private set; }

    /// <summary>How long after the end the writes that waited then completed; null if none waited for long, or in vain.</summary>
    public Duration? ResumedAfterEnd { get; private set; }

    // A write that was under way at one look is seen to complete only at the next.
    private bool IsOutage => _hadNoLeader || stage.SinceStart - _since > Script.LookEvery * 2;

    /// <summary>Notes that a caller tries a write.</summary>
    public void Sent()
    {
        LookBetween();
        _since ??= stage.SinceStart;
        _awaitsCommit = true;
    }

    /// <summary>Notes that a line is about to be carried out. If it stops a write under way, the outage begins with it.</summary>
    public void BeforeAction()
    {
        LookBetween();
        _since = _since is null || IsOutage ? _since : stage.SinceStart;
    }

    /// <summary>Notes what has changed since the last look.</summary>
    public void Look(int? leader)
    {
        bool canCommit = leader is int one && !stage.IsPaused(one) && members.SpareOf(one) >= 0;
        if (leader is null)
        {
            _hadNoLeader = _awaitsCommit = true;
        }
        else if ((stage.Committed > _committed || (canCommit && !_awaitsCommit)) && _since is { } since)
        {
            if (IsOutage)
            {
                Note(since, stage.SinceStart, hasEnded: true);
            }

            (_since, _hadNoLeader, _awaitsCommit) = (null, false, false);
        }

        _since ??= canCommit ? null : stage.SinceStart;
        _committed = stage.Committed;
    }

    /// <summary>Handles the end of a run that cannot go on.</summary>
    public void Abort(Duration end)
    {
        if (_since is { } since)
        {
            Note(since, end, hasEnded: false);
        }
    }

    /// <summary>
    /// Handles the end of the run. The run goes on unseen until writes complete, so that an election in progress does not count
    /// as a loss, nor a leader without a majority as survival.
    /// </summary>
    public void End()
    {
        Duration end = stage.SinceStart;
        Duration? resumed = AwaitCommits(end + Duration.Seconds(10) + (stage.ElectionTimeout * 10));
        Duration since = _since ?? end;
        if (resumed is not { } at)
        {
            LostAt = since;
            Note(since, end, hasEnded: false);
        }
        else if (_hadNoLeader || at - since >= Noticeable)
        {
            ResumedAfterEnd = at - end;
            Note(since, at, hasEnded: false);
        }
    }

    // A time without a leader is measured from look to look, and the outage must cover it.
    private void LookBetween()
    {
        if (!_hadNoLeader)
        {
            Look(stage.Leader);
        }
    }

    // Returns the time of the first commit; null unless there are enough of them before the limit.
    private Duration? AwaitCommits(Duration limit)
    {
        Duration? first = null;

        // This ends the trace before the first probe.
        stage.RunFor(Duration.Zero);
        for (int commits = 0, probe = 0; commits < CommitsToSurvive; probe++)
        {
            if (stage.SinceStart >= limit)
            {
                return null;
            }

            if (stage.Leader is int leader)
            {
                string command = string.Create(CultureInfo.InvariantCulture, $"after the end {probe}");
                stage.Request(leader, new ProposeRequest(Encoding.UTF8.GetBytes(command)));
            }

            _committed = stage.Committed;
            stage.RunFor(Script.LookEvery);
            if (stage.Committed > _committed && stage.Leader is not null)
            {
                first ??= stage.SinceStart;
                commits++;
            }
        }

        return first;
    }

    private void Note(Duration since, Duration until, bool hasEnded)
    {
        Duration wait = until - since;
        Longest = wait > Longest ? wait : Longest;
        if (wait < Noticeable && LostAt is null)
        {
            return;
        }

        // A stop without an end is no repetition of an earlier one.
        notes.Add(notes.Make(StoryEventKind.WritesStop, "writes stop", -1, hasEnded ? "" : " last") with { At = since });
        if (hasEnded)
        {
            string form = $"writes resume after {RunStory.Round(wait)}";
            notes.Add(notes.Make(StoryEventKind.WritesResume, form) with { Wait = wait });
        }
    }
}
