using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Which servers a <see cref="StatsProbe"/> contacts.</summary>
/// <param name="Servers">The servers.</param>
/// <param name="Commit">The index that their logs must have reached.</param>
internal sealed record ProbeTargets(IReadOnlyList<ServerId> Servers, LogIndex Commit);

/// <summary>What a <see cref="StatsProbe"/> has found for one server.</summary>
/// <param name="Server">The server.</param>
/// <param name="Problem">Why it cannot help to commit, as a predicate; empty if it can.</param>
internal sealed record ProbeResult(ServerId Server, string Problem);

/// <summary>
/// Finds out which servers can help to commit at this moment. Autopilot cannot tell: it reports a stopped server as healthy until
/// the failure timeout. Servers of every release respond to a stats request from any member, so this needs no support from the
/// leader, which is the last to be upgraded.
/// </summary>
internal sealed class StatsProbe(ThisServer self, MemberDirectory members, ServerOutbox outbox, StatusReports reports)
{
    /// <summary>Records a response.</summary>
    public void Record(in Envelope envelope, StatsReply reply, MonoTime now) =>
        members.SenderOf(envelope)!.LatestStats = (reply, now);

    /// <summary>
    /// Returns the results once no server has a problem, or the time is up. Until then, it repeats the requests, and returns
    /// <see langword="null"/>.
    /// </summary>
    public IReadOnlyList<ProbeResult>? Continue(ProbeTargets targets, MonoTime startedAt, MonoTime now)
    {
        ProbeResult[] results =
            [.. targets.Servers.Select(id => new ProbeResult(id, ProblemOf(StatsOf(id, startedAt, now), targets.Commit)))];
        ProbeResult[] failing = Array.FindAll(results, static result => result.Problem.Length > 0);
        Duration waited = now - startedAt;
        if (failing.Length == 0 || waited >= self.Options.ElectionTimeout || waited >= self.Options.RpcHoldTimeout / 2)
        {
            return results;
        }

        foreach (ProbeResult result in failing.Where(result => result.Server != self.Id))
        {
            outbox.SendTo(result.Server, Lane.Datagram, ServerMessage.Of(new StatsRequest(0)));
        }

        return null;
    }

    // Neither a successor with another data directory nor a clone at another address responds in a member's place.
    private StatsReply? StatsOf(ServerId id, MonoTime startedAt, MonoTime now)
    {
        if (!self.Raft.Configuration.TryFind(id, out ConfiguredServer server))
        {
            return null;
        }

        if (id == self.Id)
        {
            return server.Disk == self.Disk && !self.Raft.IsDisplaced ? reports.DescribeStats(0, now) : null;
        }

        Member? member = members.Table.Find(id, server.Disk, members.AddressOf(server));
        return member?.LatestStats is { } latest && latest.ReceivedAt > startedAt ? latest.Reply : null;
    }

    private string ProblemOf(StatsReply? reply, LogIndex commit) => reply switch
    {
        null => "does not respond",
        { IsDiskFull: true } => "has a full disk",
        { Stats.LastContact: var contact } when contact < Duration.Zero || contact > self.Options.ElectionTimeout =>
            "does not hear from the leader",
        _ => reply.Stats.LastIndex < commit ? "has not caught up" : "",
    };
}
