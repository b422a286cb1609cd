using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Simulation.Stories;

// Reports what has changed since the last observation.
internal sealed partial class StoryTeller
{
    private const string Autopilot = "autopilot";

    private readonly SortedSet<(ServerId Server, EventAction Action)> _issued = [];
    private readonly SortedSet<(ServerId Server, EventAction Action, ReasonCode Reason)> _refused = [];
    private readonly SortedDictionary<ServerId, string> _reasons = [];
    private readonly SortedSet<ServerId> _healthy = [];
    private readonly SortedSet<ServerId> _unhealthy = [];
    private Configuration? _votes;
    private int? _leader;
    private Duration? _lostAt;

    /// <summary>Handles an event of a server that matters to an operator.</summary>
    public void Raised(in ServerEvent raised)
    {
        (EventAction action, EventPhase phase, ReasonCode reason) = raised.Code;
        if (raised.Kind == ServerEventKind.HealthChanged && !raised.Subject.IsNone)
        {
            int colon = raised.Text.IndexOf(": ", StringComparison.Ordinal);
            _reasons[raised.Subject] = colon < 0 ? "" : raised.Text[colon..];
        }
        else if (raised.Kind == ServerEventKind.Autopilot && phase == EventPhase.Issued)
        {
            _issued.Add((raised.Subject, action));
        }
        else if (_hasBegun && raised.Kind == ServerEventKind.Autopilot && reason != ReasonCode.NotShown
            && phase is EventPhase.Refused or EventPhase.Dropped && _refused.Add((raised.Subject, action, reason)))
        {
            Refuse(raised, $"{action}-{reason}");
        }
    }

    private void Refuse(in ServerEvent raised, string key)
    {
        int? server = stage.NumberOf(raised.Subject);
        string text = raised.Text.Replace(".global", "", StringComparison.Ordinal);
        text = server is int number ? text.Replace($" s{number}:", $" {StoryText.Who}:", StringComparison.Ordinal) : text;
        text = text.Replace("kept ", $"{Autopilot} keeps ", StringComparison.Ordinal)
            .Replace("did not ", $"{Autopilot} does not ", StringComparison.Ordinal);
        Add(StoryText.Rename(text, stage.NameOf), server ?? -1, key);
    }

    private void Look()
    {
        LookForLeader();
        StoryHealth health = StoryHealth.NoLeader;
        int tolerance = 0;
        if (stage.Votes is { } votes)
        {
            LookAtVotes(votes);
            AutopilotState? state = stage.Health;
            (_, health, tolerance) = _reports.FindLast(static report => report.Health != StoryHealth.NoLeader);
            if (state is not null)
            {
                LookAtHealth(state);
                health = state.Healthy ? StoryHealth.Healthy : StoryHealth.Unhealthy;
                tolerance = state.FailureTolerance;
            }
        }

        Report(health, tolerance);
    }

    private void Report(StoryHealth health, int tolerance)
    {
        Duration now = stage.SinceStart;
        _leaderless += health == StoryHealth.NoLeader ? Script.LookEvery : Duration.Zero;
        _onTheBrink += tolerance == 0 ? Script.LookEvery : Duration.Zero;
        _healthyFrom = health == StoryHealth.Healthy ? _healthyFrom ?? now : null;
        if (_reports.Count == 0 || _reports[^1].Health != health || _reports[^1].Tolerance != tolerance)
        {
            bool isNew = _reports.Count > 0 && _reports[^1].Tolerance > 0 && tolerance == 0 && health != StoryHealth.NoLeader;
            _reports.Add((now, health, tolerance));
            if (isNew)
            {
                Add("one more failure would stop the cluster", -1, "brink");
            }
        }
    }

    private void LookForLeader()
    {
        int? leader = stage.Leader;
        if (leader is null)
        {
            _lostAt ??= stage.SinceStart;
            if (stage.SinceStart - _lostAt == _shortGap)
            {
                _events.Add(new(_lostAt.Value, "there is no leader", -1, "leaderless"));
            }

            return;
        }

        string gap = _lostAt is { } lost ? $", after {RunStory.Round(stage.SinceStart - lost)} without a leader" : "";
        if (leader != _leader || gap.Length > 0)
        {
            Add($"{StoryText.Who} becomes the leader{(leader == _leader ? " again" : "")}{gap}", leader.Value, "leads");
        }

        _leader = leader;
        _lostAt = null;
    }

    private void LookAtVotes(Configuration votes)
    {
        if (ReferenceEquals(votes, _votes) || !stage.AreVotesCommitted)
        {
            return;
        }

        foreach (ConfiguredServer member in Members.Where(member => !votes.Contains(member.Id)))
        {
            AddChange(member.Id, $"{Autopilot} removes {StoryText.Who}", $"{StoryText.Who} is removed", "removed",
                EventAction.RemoveFailed, EventAction.RemoveStale);
        }

        foreach (ConfiguredServer member in votes.Servers)
        {
            bool isVoter = member.Suffrage == Suffrage.Voter;
            if (_votes?.Contains(member.Id) != true)
            {
                AddChange(member.Id, "", $"{StoryText.Who} is admitted{(isVoter ? "" : " without a vote")}", "admitted");
            }
            else if (isVoter != _votes.IsVoter(member.Id))
            {
                string given = isVoter ? $"promotes {StoryText.Who}" : $"demotes {StoryText.Who}";
                AddChange(member.Id, $"{Autopilot} {given}", $"{StoryText.Who} {(isVoter ? "is promoted" : "is demoted")}",
                    isVoter ? "promoted" : "demoted", isVoter ? EventAction.Promote : EventAction.Demote);
            }
        }

        _votes = votes;
    }

    // The announcement of autopilot shows whether it made the change.
    private void AddChange(ServerId id, string byAutopilot, string otherwise, string key, params EventAction[] actions)
    {
        bool isByAutopilot = false;
        foreach (EventAction action in actions)
        {
            isByAutopilot |= _issued.Remove((id, action));
        }

        if (stage.NumberOf(id) is int server)
        {
            Add(isByAutopilot ? byAutopilot : otherwise, server, key);
        }
    }

    private void LookAtHealth(AutopilotState state)
    {
        foreach (AutopilotServerState one in state.Servers)
        {
            ServerId id = one.Server.Id;
            if (one.Health.Healthy)
            {
                _healthy.Add(id);
                if (_unhealthy.Remove(id))
                {
                    AddChange(id, "", $"{StoryText.Who} is healthy again", "healthy");
                }
            }
            else if (_healthy.Contains(id) && _unhealthy.Add(id))
            {
                string why = WhyUnhealthy(one, out bool hasFailed);
                AddChange(id, "", $"{StoryText.Who} {why}", hasFailed ? "failed" : "unhealthy");
            }
        }
    }

    // A new leader that has not heard from a server does not know yet whether the server has failed.
    private string WhyUnhealthy(AutopilotServerState server, out bool hasFailed)
    {
        string reason = _reasons.GetValueOrDefault(server.Server.Id, "");
        bool isSilent = reason is ": it has not reported yet" or ": never contacted by the leader";
        bool isDead = server.Server.NodeStatus is NodeStatus.Failed or NodeStatus.Left;
        hasFailed = isDead || isSilent;
        return (isDead, isSilent) switch
        {
            (true, _) => "is reported as failed",
            (_, true) => "does not respond",
            _ => $"is unhealthy{reason}",
        };
    }
}
