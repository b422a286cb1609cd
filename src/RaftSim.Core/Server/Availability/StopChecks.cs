using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>The question whether some servers may stop together, with what the leader has just reported.</summary>
/// <param name="Stopping">The servers.</param>
/// <param name="Raft">The leader's Raft configuration and commit index.</param>
/// <param name="Health">The leader's latest autopilot state.</param>
/// <param name="Settings">Autopilot's settings.</param>
internal sealed record StopCheck(
    IReadOnlyList<ServerId> Stopping, RaftConfigurationReply Raft, AutopilotState? Health, AutopilotConfig Settings)
{
    /// <summary>Whether the check makes one of the <see cref="StopReservations"/>.</summary>
    public bool Reserves { get; init; }
}

/// <summary>Runs each <see cref="StopCheck"/>: queries the servers until the stop is safe, or the time is up.</summary>
internal sealed class StopChecks(ThisServer self, StatusReports reports, AvailabilityProbe probe)
{
    // In election timeouts. A check takes two round trips and a sync, and new connections may be needed. It waits longer for a
    // state machine, which is always behind under load.
    private const int ResponseTimeouts = 2;
    private const int ApplyTimeouts = 5;

    // A waiting request is continued only every 50 ms, and clients wait 15 s for two checks.
    private static readonly Duration _timeoutMin = Duration.Milliseconds(200);
    private static readonly Duration _waitMax = Duration.Seconds(5);

    private Duration Timeout => self.Options.ElectionTimeout > _timeoutMin ? self.Options.ElectionTimeout : _timeoutMin;

    /// <summary>Returns the reply with the verdict; <see langword="null"/> if the request must keep waiting.</summary>
    public AgentReply? Continue(PendingRequest pending, StopCheck check, MonoTime now)
    {
        if (check.Reserves)
        {
            probe.Reservations.Renew(pending.Command, check.Stopping, now);
        }

        ClusterAvailability servers = Observe(check, pending.ReceivedAt, now);
        AgentReply agent = reports.DescribeAgent(now);
        Duration waited = self.Listening.Elapsed(pending.ReceivedAt, now);
        bool isAnyApplying = check.Raft.Servers.Any(server => servers[server.Id] is { CanCommit: true, CanApply: false });
        bool isFinal = waited >= Timeout * (isAnyApplying ? ApplyTimeouts : ResponseTimeouts)
            || now - pending.ReceivedAt >= _waitMax;
        StopVerdict verdict = new StopRule(check, agent, servers, isFinal).Decide();
        if (isFinal && !verdict.AllowsStop)
        {
            probe.Reservations.Release(pending.Command);
        }

        // The last queries tell the others of a release.
        foreach (RaftConfigurationServer server in check.Raft.Servers)
        {
            probe.Send(server.Id, servers.NextQueryFor(server.Id, now));
        }

        return verdict.IsSafe || isFinal ? agent with { StopVerdict = verdict } : null;
    }

    private ClusterAvailability Observe(StopCheck check, MonoTime startedAt, MonoTime now)
    {
        SortedDictionary<ServerId, ProbeResponse> responses = [];
        SortedSet<ServerId> stopping = probe.Reservations.AllAt(now);
        foreach (RaftConfigurationServer server in check.Raft.Servers)
        {
            // A server that stops during the check no longer counts. This is real time, because it relies on a response.
            if (probe.LatestResponseOf(server.Id, now) is { } response
                && response.SentAt >= startedAt && now - response.SentAt <= Timeout)
            {
                responses[server.Id] = response;
                stopping.UnionWith(response.Reply.Availability?.Stopping ?? []);
            }
        }

        SortedDictionary<ServerId, ServerAvailability> servers = [];
        foreach (RaftConfigurationServer server in check.Raft.Servers)
        {
            servers[server.Id] = new(responses.GetValueOrDefault(server.Id), startedAt, check.Raft.Commit, Timeout)
            {
                IsStopping = stopping.Contains(server.Id),
                IsHealthy = check.Health?.Find(server.Id) is { Health.Healthy: true },
            };
        }

        ServerId[] voters = [.. from server in check.Raft.Servers where server.Suffrage == Suffrage.Voter select server.Id];
        return new(servers, voters, self.Options.ElectionTimeout);
    }
}
