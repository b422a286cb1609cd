using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Scenarios;
using static RaftSim.WhatIf.Reports.ReportText;

namespace RaftSim.WhatIf.Reports;

/// <summary>A cluster member and its tracked health state.</summary>
/// <param name="number">The number of the server.</param>
/// <param name="entry">Its entry in the configuration.</param>
internal sealed class TrackedMember(int number, ConfiguredServer entry)
{
    /// <summary>The number of the server.</summary>
    public int Number => number;

    /// <summary>Its entry in the last committed configuration.</summary>
    public ConfiguredServer Entry { get; set; } = entry;

    /// <summary>Whether it is a voter.</summary>
    public bool IsVoter => Entry.Suffrage == Suffrage.Voter;

    /// <summary>Whether the last health check listed it as healthy; null if no check has listed it yet.</summary>
    public bool? IsHealthy { get; set; }

    /// <summary>Whether any health check has listed it as healthy.</summary>
    public bool WasHealthy { get; set; }

    /// <summary>Whether it was listed as failed since it was last healthy.</summary>
    public bool HasFailed { get; set; }

    /// <summary>How long it has continuously been faulty while reported as healthy.</summary>
    public Duration UndetectedFor { get; set; }
}

/// <summary>Tracks the committed configuration: admissions, promotions, demotions, removals and refusals.</summary>
/// <param name="backend">The cluster.</param>
/// <param name="log">Receives the events.</param>
internal sealed class MemberTracker(SimBackend backend, ReportEventLog log)
{
    private readonly SortedSet<(ServerId Server, EventAction Action)> _issued = [];
    private readonly SortedSet<(ServerId Server, EventAction Action, ReasonCode Reason)> _refused = [];
    private readonly SortedSet<int> _removed = [];
    private Configuration? _config;

    /// <summary>The members in the last committed configuration, in the order of their numbers.</summary>
    public TrackedMember[] All { get; private set; } = [];

    /// <summary>The servers that were removed and have not rejoined.</summary>
    public IReadOnlyCollection<int> Removed => _removed;

    /// <summary>The members that are down and still have their data, and the removed servers that are down.</summary>
    public IEnumerable<int> Down => All.Where(member => FaultOf(member, null) == ServerFault.Down)
        .Select(static member => member.Number).Union(_removed.Where(server => !backend.IsUp(server))).Order();

    /// <summary>Returns the member with a number; null if that server is not a member.</summary>
    public TrackedMember? Find(int server)
    {
        foreach (TrackedMember member in All)
        {
            if (member.Number == server)
            {
                return member;
            }
        }

        return null;
    }

    /// <summary>Returns a member's actual fault. Reachability is relative to the given leader.</summary>
    public ServerFault FaultOf(TrackedMember member, int? leader) => member.Number switch
    {
        int server when backend.IsWiped(server, member.Entry) => ServerFault.Wiped,
        int server when !backend.IsUp(server) => ServerFault.Down,
        int server when backend.IsPaused(server) => ServerFault.Paused,
        int server when leader is int other && other != server && !AreConnected(server, other) => ServerFault.CutOff,
        int server => backend.DiskFaultOf(server),
    };

    /// <summary>Returns the names and faults of the faulty members. Reachability is relative to the given leader.</summary>
    public (string Name, ServerFault Fault)[] FaultsOf(int? leader, IEnumerable<TrackedMember> members) =>
    [
        .. members.Select(member => (backend.NameOf(member.Number), Fault: FaultOf(member, leader)))
            .Where(static one => one.Fault != ServerFault.None),
    ];

    /// <summary>
    /// Returns the number of responsive voters in excess of the quorum; negative if the leader has no majority.
    /// </summary>
    public int QuorumMargin(int leader)
    {
        int voters = 0;
        int responsive = 0;
        foreach (TrackedMember member in All)
        {
            if (member.IsVoter)
            {
                voters++;
            }

            if (member.IsVoter && FaultOf(member, leader).IsResponsive())
            {
                responsive++;
            }
        }

        return responsive - ((voters / 2) + 1);
    }

    /// <summary>Returns the cluster's actual resilience. Reachability is relative to the given leader.</summary>
    public Resilience ResilienceOf(int? leader)
    {
        int voters = 0;
        int working = 0;
        foreach (TrackedMember member in All)
        {
            if (member.IsVoter)
            {
                voters++;
            }

            if (member.IsVoter && FaultOf(member, leader) is ServerFault.None or ServerFault.SlowDisk)
            {
                working++;
            }
        }

        return new(working, Math.Max(0, working - ((voters / 2) + 1)));
    }

    /// <summary>Handles an event of a leader's autopilot.</summary>
    public void OnEvent(in ServerEvent raised)
    {
        (EventAction action, EventPhase phase, ReasonCode reason) = raised.Code;
        bool isRefusal = phase is EventPhase.Refused or EventPhase.Dropped && reason != ReasonCode.NotShown;
        if (phase == EventPhase.Issued)
        {
            _issued.Add((raised.Subject, action));
        }
        else if (phase == EventPhase.Failed)
        {
            _issued.Remove((raised.Subject, action));
        }
        else if (log.IsRecording && isRefusal && _refused.Add((raised.Subject, action, reason)))
        {
            int server = backend.NumberOf(raised.Subject) ?? -1;
            string message = AutopilotRewording.OfRefusal(raised.Text, server);
            log.Add(ReportEventKind.Refused, Rename(message, backend.NameOf), server, $" {action} {reason}");
        }
    }

    /// <summary>Records the servers that autopilot has removed before the clock started.</summary>
    public void RecordEarlierRemovals()
    {
        foreach (int server in Enumerable.Range(0, backend.ServerCount).Where(one => backend.IsPresent(one) && Find(one) is null))
        {
            log.Add(ReportEventKind.Remark, $"{Who} is down, and no longer count{Singular} as a member", server, " absent");
            _removed.Add(server);
        }
    }

    /// <summary>Records how a committed configuration differs from the one before.</summary>
    public void Poll(Configuration config)
    {
        if (ReferenceEquals(config, _config))
        {
            return;
        }

        _config = config;
        List<TrackedMember> members = [];
        foreach (TrackedMember member in All)
        {
            if (config.TryFind(member.Entry.Id, out ConfiguredServer entry) && IsSame(member.Entry, entry))
            {
                members.Add(member);
                Update(member, entry);
            }
            else
            {
                bool isByAutopilot = WasIssued(member, EventAction.RemoveFailed, EventAction.RemoveStale);
                string subject = backend.IsWiped(member.Number, member.Entry) ? $"the old identity of {Who}" : Who;
                log.Add(
                    ReportEventKind.Removed, isByAutopilot ? $"autopilot removes {subject}" : $"{subject} is removed",
                        member.Number);
                _removed.Add(member.Number);
            }
        }

        foreach (ConfiguredServer entry in config.Servers)
        {
            if (!members.Exists(member => member.Entry.Id == entry.Id) && backend.NumberOf(entry.Id) is int server)
            {
                members.Add(new(server, entry));
                log.Add(ReportEventKind.Admitted, $"{Who} is admitted{(members[^1].IsVoter ? "" : " without a vote")}", server);
                _removed.Remove(server);
            }
        }

        All = [.. members.OrderBy(static member => member.Number)];
    }

    // A server can be removed and admitted again between two polls. One that has only changed its address was a member
    // throughout.
    private static bool IsSame(in ConfiguredServer before, in ConfiguredServer now) =>
        before.Disk == now.Disk && (before.AddedAt == now.AddedAt || before.Address != now.Address);

    private bool AreConnected(int one, int other) => backend.Reaches(one, other) && backend.Reaches(other, one);

    private void Update(TrackedMember member, ConfiguredServer entry)
    {
        bool wasVoter = member.IsVoter;
        member.Entry = entry;
        if (member.IsVoter && !wasVoter)
        {
            string template = WasIssued(member, EventAction.Promote) ? $"autopilot promotes {Who}" : $"{Who} is promoted";
            log.Add(ReportEventKind.Promoted, template, member.Number);
        }
        else if (wasVoter && !member.IsVoter)
        {
            string template = WasIssued(member, EventAction.Demote) ? $"autopilot demotes {Who}" : $"{Who} is demoted";
            log.Add(ReportEventKind.Demoted, template, member.Number);
        }
    }

    // Autopilot raises an event for each change that it issues.
    private bool WasIssued(TrackedMember member, params EventAction[] actions) =>
        _issued.RemoveWhere(issued => issued.Server == member.Entry.Id && actions.Contains(issued.Action)) > 0;
}
