using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Scenarios;
using static RaftSim.WhatIf.Reports.ReportText;

namespace RaftSim.WhatIf.Reports;

/// <summary>Tracks the health that the cluster reports, and records where it differs from the actual state.</summary>
/// <param name="backend">The cluster.</param>
/// <param name="log">Receives the events.</param>
/// <param name="members">The members.</param>
internal sealed class HealthTracker(SimBackend backend, ReportEventLog log, MemberTracker members)
{
    // Every product needs a few seconds to detect a failure. Only a longer delay is reported.
    private static readonly Duration _undetectedMax = Duration.Seconds(10);

    private readonly List<HealthSample> _samples = [];
    private readonly SortedDictionary<ServerId, EventReason?> _reasons = [];
    private readonly SortedDictionary<int, ServerFault> _undetected = [];
    private AutopilotState? _state;
    private ReportedHealth _lastLeaderHealth;
    private bool _hasNoMargin;

    /// <summary>Every change of the reported health.</summary>
    public IReadOnlyList<HealthSample> Samples => _samples;

    /// <summary>The last fault of each server that was faulty while reported as healthy.</summary>
    public IReadOnlyDictionary<int, ServerFault> UndetectedFaults => _undetected;

    /// <summary>Stores why a leader's autopilot regards a server as unhealthy.</summary>
    public void OnEvent(in ServerEvent raised) => _reasons[raised.Subject] = raised.Reason;

    /// <summary>Records the changes since the last poll.</summary>
    public void Poll(int? leader)
    {
        int before = log.Events.Count;
        AutopilotState? state = backend.Health;
        bool isNew = state is not null && !ReferenceEquals(state, _state);
        _state = state;
        foreach (TrackedMember member in members.All)
        {
            ServerFault fault = members.FaultOf(member, leader);
            if (isNew && state!.Find(member.Entry.Id) is { } reported)
            {
                UpdateHealth(member, reported);
            }

            if (!member.HasFailed && (fault != ServerFault.None || member.IsHealthy == false))
            {
                CheckFailure(member);
            }

            bool looksHealthy = state is not null && member.IsHealthy == true;
            CheckUndetectedFault(member, looksHealthy ? fault : ServerFault.None);
        }

        ReportedHealth health = state switch
        {
            null => ReportedHealth.NotChecked,
            { Healthy: true } => ReportedHealth.Healthy,
            _ => ReportedHealth.Unhealthy,
        };
        HealthSample sample =
            new(backend.SinceStart, leader is null ? ReportedHealth.NoLeader : health, state?.FailureTolerance ?? 0);
        if (_samples.Count == 0 || _samples[^1].Health != sample.Health || _samples[^1].Tolerance != sample.Tolerance)
        {
            _samples.Add(sample);
        }

        if (leader is not int server)
        {
            return;
        }

        if (health == ReportedHealth.Healthy && _lastLeaderHealth != ReportedHealth.Healthy)
        {
            ReportHealthy(log.Events.Skip(before));
        }

        _lastLeaderHealth = health;
        if (state is not null)
        {
            CheckQuorumMargin(server, sample);
        }
    }

    private void UpdateHealth(TrackedMember member, AutopilotServerState reported)
    {
        bool isHealthy = reported.Health.Healthy;
        if (isHealthy == member.IsHealthy)
        {
            return;
        }

        member.IsHealthy = isHealthy;
        if (isHealthy)
        {
            if (member.WasHealthy || member.HasFailed)
            {
                log.Add(ReportEventKind.HealthyAgain, $"{Who} is healthy again", member.Number);
            }

            member.WasHealthy = true;
            member.HasFailed = false;
        }
        else if (member.WasHealthy)
        {
            log.Add(ReportEventKind.Unhealthy, DescribeUnhealthy(member, reported), member.Number);
        }
        else
        {
            log.Add(ReportEventKind.Remark, $"{Who} is not healthy yet", member.Number, " not yet");
        }
    }

    // A new leader that has not heard from a server does not know yet whether the server has failed.
    private string DescribeUnhealthy(TrackedMember member, AutopilotServerState reported)
    {
        if (reported.Server.NodeStatus is NodeStatus.Failed or NodeStatus.Left)
        {
            return !member.HasFailed && backend.IsListedAsFailed(member.Number) ? "" : $"{Who} is reported as unhealthy";
        }

        return _reasons.GetValueOrDefault(member.Entry.Id) switch
        {
            null => $"{Who} is unhealthy",
            { Verdict: HealthVerdict.NoReport or HealthVerdict.NeverContacted } => $"{Who} does not respond",
            { Text: string reason } => $"{Who} is unhealthy: {reason}",
        };
    }

    private void CheckFailure(TrackedMember member)
    {
        if (backend.IsListedAsFailed(member.Number))
        {
            member.HasFailed = true;
            string template =
                member.IsHealthy == false ? $"{Who} is reported as failed" : $"the other servers declare {Who} failed";
            if (backend.IsListedAsLeft(member.Number))
            {
                template = $"{Who} has left, but still count{Singular} as a member";
            }

            log.Add(ReportEventKind.Failed, template, member.Number);
        }
    }

    private void CheckUndetectedFault(TrackedMember member, ServerFault fault)
    {
        member.UndetectedFor = fault == ServerFault.None ? Duration.Zero : member.UndetectedFor + Script.PollInterval;
        if (fault != ServerFault.None)
        {
            _undetected[member.Number] = fault;
        }

        if (member.UndetectedFor == _undetectedMax)
        {
            log.Add(
                ReportEventKind.UndetectedFault, $"{Who} {fault.Description()}, but still look{Singular} healthy", member.Number);
        }
    }

    // A cluster also becomes healthy when its unhealthy servers are removed, or a new leader has checked it.
    private void ReportHealthy(IEnumerable<ReportEvent> newEvents)
    {
        if (!newEvents.Any(static one => one.Kind == ReportEventKind.HealthyAgain))
        {
            string servers = members.Removed.Count > 0 ? "the remaining servers" : "all servers";
            string faults = ServerFaults.Describe(members.FaultsOf(backend.Leader, members.All));
            string although = faults.Length > 0 ? ", although " : "";
            log.Add(ReportEventKind.Remark, $"{servers} are reported as healthy{although}{faults}", -1, $" healthy{although}");
        }
    }

    // A tolerance of 0 alone is not enough: a voter that is merely slow would still vote.
    private void CheckQuorumMargin(int leader, HealthSample sample)
    {
        int margin = sample.Tolerance == 0 || _hasNoMargin ? members.QuorumMargin(leader) : 1;
        if (margin == 0 && !_hasNoMargin)
        {
            log.Add(ReportEventKind.NoQuorumMargin, "one more failure would stop the cluster");
        }

        if (margin >= 0)
        {
            _hasNoMargin = margin == 0;
        }
    }
}
