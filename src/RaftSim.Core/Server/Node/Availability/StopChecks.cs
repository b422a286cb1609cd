using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Runs each <see cref="StopCheck"/>: queries the servers until the stop is safe, or the time is up.</summary>
internal sealed class StopChecks(StatusReports reports, AvailabilityProbe probe)
{
    // Clients wait 15 s for two checks.
    private static readonly Duration _waitMax = Duration.Seconds(5);

    /// <summary>Returns the reply with the verdict; <see langword="null"/> if the request must keep waiting.</summary>
    public AgentReply? Continue(PendingRequest pending, StopCheck check, MonoTime now)
    {
        if (check.Reserves)
        {
            probe.Reservations.Renew(pending.Command, check.Stopping, now);
        }

        (ServerId, Suffrage)[] members = [.. check.Raft.Servers.Select(static server => (server.Id, server.Suffrage))];
        ClusterAvailability servers = probe.Observe(members, check.Raft.Commit, check.Health, pending.ReceivedAt, now);
        AgentReply agent = reports.DescribeAgent(now);
        ClusterTrials trials = new(check, agent, servers);

        // A trial has the transport's own timeout, which does not depend on the election timeout.
        bool hasExpired = probe.HasExpired(servers, pending.ReceivedAt, now) && !trials.IsAnyPending;
        bool isFinal = hasExpired || now - pending.ReceivedAt >= _waitMax;
        StopVerdict verdict = new StopRule(check, agent, servers, trials, isFinal).Decide();
        if (isFinal && !verdict.AllowsStop)
        {
            probe.Reservations.Release(pending.Command);
        }

        // The last queries tell the others of a release.
        foreach (RaftConfigurationServer server in check.Raft.Servers)
        {
            probe.Send(server.Id, trials.AddPending(server.Id, servers.NextQueryFor(server.Id, now)));
        }

        return verdict.IsSafe || isFinal ? agent with { StopVerdict = verdict } : null;
    }
}
