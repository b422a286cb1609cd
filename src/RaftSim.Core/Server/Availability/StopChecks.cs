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
    // A check takes two round trips and a sync, and new connections may be needed.
    private const int ElectionTimeouts = 2;

    /// <summary>Returns the reply with the verdict; <see langword="null"/> if the request must keep waiting.</summary>
    public AgentReply? Continue(PendingRequest pending, StopCheck check, MonoTime now)
    {
        if (check.Reserves)
        {
            probe.Reservations.Renew(pending.Command, check.Stopping, now);
        }

        ClusterAvailability servers = Observe(check, pending.ReceivedAt, now);
        AgentReply agent = reports.DescribeAgent(now);
        StopVerdict verdict = new StopRule(check, agent, servers).Decide();

        // Any server may hold a reservation.
        bool haveAllResponded =
            check.Raft.Servers.All(server => servers[server.Id].Responds || check.Stopping.Contains(server.Id));
        if ((verdict.IsSafe && haveAllResponded) || IsTimedOut(pending, now))
        {
            if (!verdict.AllowsStop)
            {
                probe.Reservations.Release(pending.Command);
            }

            return agent with { StopVerdict = verdict };
        }

        foreach (RaftConfigurationServer server in check.Raft.Servers)
        {
            probe.Send(server.Id, servers.NextQueryFor(server.Id, now));
        }

        return null;
    }

    private bool IsTimedOut(PendingRequest pending, MonoTime now)
    {
        Duration waited = now - pending.ReceivedAt;
        return waited >= self.Options.ElectionTimeout * ElectionTimeouts || waited >= self.Options.RequestTimeout / 2;
    }

    private ClusterAvailability Observe(StopCheck check, MonoTime startedAt, MonoTime now)
    {
        Duration timeout = self.Options.ElectionTimeout;
        SortedDictionary<ServerId, ProbeResponse> responses = [];
        SortedSet<ServerId> stopping = probe.Reservations.ServersAt(now);
        foreach (RaftConfigurationServer server in check.Raft.Servers)
        {
            // A server that stops during the check no longer counts. This is real time, because it relies on a response.
            if (probe.LatestResponseOf(server.Id, now) is { } response
                && response.SentAt >= startedAt && now - response.SentAt <= timeout)
            {
                responses[server.Id] = response;
                stopping.UnionWith(response.Reply.Availability?.Stopping ?? []);
            }
        }

        SortedDictionary<ServerId, ServerAvailability> servers = [];
        foreach (RaftConfigurationServer server in check.Raft.Servers)
        {
            servers[server.Id] = new(responses.GetValueOrDefault(server.Id), startedAt, check.Raft.Commit, timeout)
            {
                IsStopping = stopping.Contains(server.Id),
                IsHealthy = check.Health?.Find(server.Id) is { Health.Healthy: true },
            };
        }

        ServerId[] voters = [.. from server in check.Raft.Servers where server.Suffrage == Suffrage.Voter select server.Id];
        return new(servers, voters, timeout);
    }
}
