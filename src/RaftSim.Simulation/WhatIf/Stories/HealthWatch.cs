using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Scenarios;
using static RaftSim.Simulation.Stories.StoryText;

namespace RaftSim.Simulation.Stories;

/// <summary>Tracks the health that the cluster reports, and records where it differs from the actual state.</summary>
/// <param name="stage">The cluster.</param>
/// <param name="notes">Receives the events.</param>
/// <param name="members">The members.</param>
internal sealed class HealthWatch(Stage stage, StoryNotes notes, MemberWatch members)
{
    // Every product needs a few seconds to detect a failure. Only a longer delay is reported.
    private static readonly Duration _hiddenMax = Duration.Seconds(10);

    private readonly List<StoryReport> _reports = [];
    private readonly SortedDictionary<ServerId, string> _reasons = [];
    private readonly SortedDictionary<int, Trouble> _hidden = [];
    private AutopilotState? _state;
    private StoryHealth _lastOfLeader;
    private bool _isOnBrink;

    /// <summary>Every change of the reported health.</summary>
    public IReadOnlyList<StoryReport> Reports => _reports;

    /// <summary>The last fault of each server that was faulty while reported as healthy.</summary>
    public IReadOnlyDictionary<int, Trouble> Hidden => _hidden;

    /// <summary>Stores why a leader's autopilot regards a server as unhealthy.</summary>
    public void Raised(in ServerEvent raised)
    {
        int colon = raised.Text.IndexOf(": ", StringComparison.Ordinal);
        _reasons[raised.Subject] = colon < 0 ? "" : raised.Text[colon..];
    }

    /// <summary>Records the changes since the last poll.</summary>
    public void Look(int? leader)
    {
        int before = notes.Events.Count;
        AutopilotState? state = stage.Health;
        bool isNew = state is not null && !ReferenceEquals(state, _state);
        _state = state;
        foreach (StoryMember member in members.All)
        {
            Trouble trouble = members.TroubleOf(member, leader);
            if (isNew && state!.Find(member.Entry.Id) is { } listed)
            {
                LookAt(member, listed);
            }

            if (!member.HasFailed && (trouble != Trouble.None || member.IsHealthy == false))
            {
                LookForFailure(member);
            }

            LookForHiddenTrouble(member, state is not null && member.IsHealthy == true ? trouble : Trouble.None);
        }

        // Before its first check, a leader reports the cluster as unhealthy.
        StoryHealth health = state is { Healthy: true } ? StoryHealth.Healthy : StoryHealth.Unhealthy;
        StoryReport report = new(stage.SinceStart, leader is null ? StoryHealth.NoLeader : health, state?.FailureTolerance ?? 0);
        if (_reports.Count == 0 || (_reports[^1].Health, _reports[^1].Tolerance) != (report.Health, report.Tolerance))
        {
            _reports.Add(report);
        }

        if (leader is not int server)
        {
            return;
        }

        if (health == StoryHealth.Healthy && _lastOfLeader != StoryHealth.Healthy)
        {
            TellOfHealth(notes.Events.Skip(before));
        }

        _lastOfLeader = health;
        if (state is not null)
        {
            LookForBrink(server, report);
        }
    }

    private void LookAt(StoryMember member, AutopilotServerState listed)
    {
        bool isHealthy = listed.Health.Healthy;
        if (isHealthy == member.IsHealthy)
        {
            return;
        }

        member.IsHealthy = isHealthy;
        if (isHealthy)
        {
            if (member.WasHealthy || member.HasFailed)
            {
                notes.Add(StoryEventKind.HealthyAgain, $"{Who} is healthy again", member.Number);
            }

            (member.WasHealthy, member.HasFailed) = (true, false);
        }
        else if (member.WasHealthy)
        {
            notes.Add(StoryEventKind.Unhealthy, WhyUnhealthy(member, listed), member.Number);
        }
        else
        {
            notes.Add(StoryEventKind.Remark, $"{Who} is not healthy yet", member.Number, " not yet");
        }
    }

    // A new leader that has not heard from a server does not know yet whether the server has failed.
    private string WhyUnhealthy(StoryMember member, AutopilotServerState listed)
    {
        if (listed.Server.NodeStatus is NodeStatus.Failed or NodeStatus.Left)
        {
            return !member.HasFailed && stage.IsListedAsFailed(member.Number) ? "" : $"{Who} is reported as unhealthy";
        }

        string reason = _reasons.GetValueOrDefault(member.Entry.Id, "");
        return reason is ": it has not reported yet" or ": never contacted by the leader"
            ? $"{Who} does not respond"
            : $"{Who} is unhealthy{reason}";
    }

    private void LookForFailure(StoryMember member)
    {
        if (stage.IsListedAsFailed(member.Number))
        {
            member.HasFailed = true;
            string form = member.IsHealthy == false ? $"{Who} is reported as failed" : $"the other servers declare {Who} failed";
            form = stage.IsListedAsLeft(member.Number) ? $"{Who} has left, but still count{Singular} as a member" : form;
            notes.Add(StoryEventKind.Failed, form, member.Number);
        }
    }

    private void LookForHiddenTrouble(StoryMember member, Trouble trouble)
    {
        member.HiddenFor = trouble == Trouble.None ? Duration.Zero : member.HiddenFor + Script.LookEvery;
        if (trouble != Trouble.None)
        {
            _hidden[member.Number] = trouble;
        }

        if (member.HiddenFor == _hiddenMax)
        {
            notes.Add(StoryEventKind.LooksHealthy, $"{Who} {trouble.Words()}, but still look{Singular} healthy", member.Number);
        }
    }

    // A cluster also becomes healthy when its unhealthy servers are removed, or a new leader has checked it.
    private void TellOfHealth(IEnumerable<StoryEvent> now)
    {
        if (!now.Any(static one => one.Kind == StoryEventKind.HealthyAgain))
        {
            string servers = members.Removed.Count > 0 ? "the remaining servers" : "all servers";
            string troubles = Troubles.Describe(members.InTrouble(stage.Leader, members.All));
            string although = troubles.Length > 0 ? ", although " : "";
            notes.Add(StoryEventKind.Remark, $"{servers} are reported as healthy{although}{troubles}", -1, $" healthy{although}");
        }
    }

    // A tolerance of 0 alone is not enough: a voter that is merely slow would still vote.
    private void LookForBrink(int leader, StoryReport report)
    {
        int spare = report.Tolerance == 0 || _isOnBrink ? members.SpareOf(leader) : 1;
        if (spare == 0 && !_isOnBrink)
        {
            notes.Add(StoryEventKind.Brink, "one more failure would stop the cluster");
        }

        _isOnBrink = spare == 0 || (spare < 0 && _isOnBrink);
    }
}
