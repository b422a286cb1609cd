using RaftSim.Simulation.Scenarios;
using static RaftSim.Simulation.Stories.StoryText;

namespace RaftSim.Simulation.Stories;

/// <summary>Tracks leadership, and determines the reason for every change.</summary>
/// <param name="stage">The cluster.</param>
/// <param name="notes">Receives the events.</param>
/// <param name="members">The members.</param>
internal sealed class LeaderWatch(Stage stage, StoryNotes notes, MemberWatch members)
{
    private const string Removal = "is no longer a member";

    // A shorter time without a leader is mentioned only at its end.
    private static readonly Duration _shortGap = Duration.Seconds(3);

    private int? _leader;
    private (Duration At, string? Why)? _loss;
    private (int To, string Why, Duration At)? _transfer;
    private string? _processNews;

    /// <summary>Records a leadership transfer request. The reason is worded as the end of a sentence.</summary>
    public void Transferring(int to, string why) => _transfer = (to, why, stage.SinceStart);

    /// <summary>Records a stop or restart of the leader's process, which could fall between two polls.</summary>
    public void Heard(int server, string news) => _processNews = server == _leader ? news : _processNews;

    /// <summary>Records the changes since the last poll.</summary>
    public void Look(int? leader)
    {
        if (leader != _leader && _leader is int former)
        {
            _loss ??= (stage.SinceStart, WhyLost(former));
        }

        if (leader is int server && (leader != _leader || _loss is not null))
        {
            TellOfNewLeader(server);
            (_leader, _loss, _transfer, _processNews) = (leader, null, null, null);
        }
    }

    /// <summary>Records a leaderless period that lasts until the end of the run.</summary>
    public void End()
    {
        if (_loss is { } loss)
        {
            TellOfLoss(loss.At, loss.Why);
        }
    }

    private void TellOfNewLeader(int server)
    {
        Duration at = _loss?.At ?? (_leader is null ? Duration.Zero : stage.SinceStart);
        Duration gap = stage.SinceStart - at;
        string form = $"{Who} becomes the leader{(server == _leader ? " again" : "")}";
        string after = gap > Duration.Zero ? $", after {RunStory.Round(gap)} without " : "";
        if (_loss is not { } loss || _leader is not int former)
        {
            notes.Add(StoryEventKind.NewLeader, $"{form}{after}a leader", server);
        }
        else if (gap >= _shortGap || server == former)
        {
            TellOfLoss(at, loss.Why);
            notes.Add(StoryEventKind.NewLeader, $"{form}{after}a leader", server);
        }
        else
        {
            if (gap > Duration.Zero)
            {
                notes.Add(notes.Make(StoryEventKind.NoLeader, "") with { At = at });
            }

            string why = _transfer is { } transfer && transfer.To == server && IsRecent(transfer.At)
                ? transfer.Why
                : $"because {stage.NameOf(former)} {loss.Why ?? WhyElse(former)}";
            notes.Add(StoryEventKind.NewLeader, gap > Duration.Zero ? $"{form}{after}one, {why}" : $"{form} {why}", server);
        }
    }

    private void TellOfLoss(Duration at, string? why)
    {
        int former = _leader!.Value;
        string form = $"{Who} stops leading because it {why ?? WhyElse(former)}";
        notes.Add(notes.Make(StoryEventKind.Remark, form, former, " loss") with { At = at });
        notes.Add(notes.Make(StoryEventKind.NoLeader, "there is no leader") with { At = at });
    }

    // A server holds a request for a few seconds, and tries a transfer three times.
    private bool IsRecent(Duration at) => stage.SinceStart - at <= Duration.Seconds(5) + (stage.ElectionTimeout * 4);

    // A leader that commits its own removal steps down before the next poll, so only its successor's configuration shows the
    // removal.
    private string WhyElse(int former) => stage.Votes?.Contains(stage.IdOf(former)) == false
        ? Removal
        : "does not hear from a majority in time";

    // Returns null if no cause is observable.
    private string? WhyLost(int former)
    {
        if (members.Find(former) is not { } member)
        {
            return Removal;
        }

        Trouble trouble = members.TroubleOf(member, former);
        return trouble switch
        {
            _ when !trouble.Answers() => trouble.Words(),
            _ when _processNews is not null => _processNews,
            _ when members.SpareOf(former) < 0 => "has lost contact with a majority",
            _ when _transfer is { } transfer && IsRecent(transfer.At) => "was asked to transfer leadership",
            Trouble.None => null,
            _ => trouble.Words(),
        };
    }
}
