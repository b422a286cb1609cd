using RaftSim.Simulation.Scenarios;
using static RaftSim.WhatIf.Reports.ReportText;

namespace RaftSim.WhatIf.Reports;

/// <summary>Tracks leadership, and determines the reason for every change.</summary>
/// <param name="backend">The cluster.</param>
/// <param name="log">Receives the events.</param>
/// <param name="members">The members.</param>
internal sealed class LeaderTracker(SimBackend backend, ReportEventLog log, MemberTracker members)
{
    private const string Removal = "is no longer a member";
    private const string Shutdown = "is shutting down";

    // A shorter time without a leader is mentioned only at its end.
    private static readonly Duration _shortGap = Duration.Seconds(3);

    private int? _leader;
    private (Duration At, string? Reason)? _loss;
    private (int To, string Reason, Duration At)? _transfer;
    private string? _processEvent;
    private bool _hasHandedOver;

    /// <summary>Records a leadership transfer request. The reason is worded as the end of a sentence.</summary>
    public void OnTransfer(int to, string reason) => _transfer = (to, reason, backend.SinceStart);

    /// <summary>Records a stop or restart of the leader's process, which could fall between two polls.</summary>
    public void OnProcessEvent(int server, bool hasStarted)
    {
        if (server == _leader)
        {
            _processEvent = hasStarted ? "has restarted" : Shutdown;
        }
    }

    /// <summary>
    /// Records that some server has changed its role. If a leader that shuts down gives up its role while it still runs and has
    /// a majority, it has transferred leadership. At the next poll it may already be down.
    /// </summary>
    public void OnRoleChanged() => _hasHandedOver |= _processEvent is Shutdown && _leader is int leader
        && backend.Leader != leader && backend.IsUp(leader) && members.QuorumMargin(leader) >= 0;

    /// <summary>Records the changes since the last poll.</summary>
    public void Poll(int? leader)
    {
        if (leader != _leader && _leader is int former)
        {
            _loss ??= (backend.SinceStart, LossReason(former));
        }

        if (leader is int server && (leader != _leader || _loss is not null))
        {
            ReportNewLeader(server);
            _leader = leader;
            _loss = null;
            _transfer = null;
            _processEvent = null;
            _hasHandedOver = false;
        }
    }

    /// <summary>Records a leaderless period that lasts until the end of the run.</summary>
    public void End()
    {
        if (_loss is { } loss)
        {
            ReportLoss(loss.At, loss.Reason);
        }
    }

    private void ReportNewLeader(int server)
    {
        // Without a recorded loss, this is the first leader of the run.
        Duration at = _loss?.At ?? Duration.Zero;
        Duration gap = backend.SinceStart - at;
        string template = $"{Who} becomes the leader{(server == _leader ? " again" : "")}";
        string after = gap > Duration.Zero ? $", after {RunReport.Round(gap)} without " : "";
        if (_loss is not { } loss || _leader is not int former)
        {
            log.Add(ReportEventKind.NewLeader, $"{template}{after}a leader", server);
        }
        else if (gap >= _shortGap || server == former)
        {
            ReportLoss(at, loss.Reason);
            log.Add(ReportEventKind.NewLeader, $"{template}{after}a leader", server);
        }
        else
        {
            if (gap > Duration.Zero)
            {
                log.Add(log.Create(ReportEventKind.NoLeader, "") with { At = at });
            }

            string reason = _transfer is { } transfer && transfer.To == server && IsRecent(transfer.At)
                ? transfer.Reason
                : $"because {backend.NameOf(former)} {loss.Reason ?? FallbackReason(former)}";
            log.Add(ReportEventKind.NewLeader, gap > Duration.Zero ? $"{template}{after}one, {reason}" : $"{template} {reason}",
                server);
        }
    }

    private void ReportLoss(Duration at, string? reason)
    {
        int former = _leader!.Value;
        string template = $"{Who} stops leading because it {reason ?? FallbackReason(former)}";
        log.Add(log.Create(ReportEventKind.Remark, template, former, " loss") with { At = at });
        log.Add(log.Create(ReportEventKind.NoLeader, "there is no leader") with { At = at });
    }

    // A server holds a request for a few seconds, and tries a transfer three times.
    private bool IsRecent(Duration at) => backend.SinceStart - at <= Duration.Seconds(5) + (backend.ElectionTimeout * 4);

    // A leader that commits its own removal steps down before the next poll, so only its successor's configuration shows the
    // removal.
    private string FallbackReason(int former) => backend.RaftConfig?.Contains(backend.IdOf(former)) == false
        ? Removal
        : "does not hear from a majority in time";

    // Returns null if no cause is observable.
    private string? LossReason(int former)
    {
        if (members.Find(former) is not { } member)
        {
            return Removal;
        }

        ServerFault fault = members.FaultOf(member, former);
        return fault switch
        {
            _ when _hasHandedOver => "transfers leadership before it stops",
            _ when !fault.IsResponsive() => fault.Description(),
            _ when _processEvent is not null => _processEvent,
            _ when members.QuorumMargin(former) < 0 => "has lost contact with a majority",
            _ when _transfer is { } transfer && IsRecent(transfer.At) => "was asked to transfer leadership",
            ServerFault.None => null,
            _ => fault.Description(),
        };
    }
}
