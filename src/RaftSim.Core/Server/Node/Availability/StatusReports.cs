using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Builds reports on this server, the other members and the configuration, with or without a leader.</summary>
internal sealed class StatusReports(
    ThisServer self, WatchedDisk disk, SkipState skips, MemberDirectory members, ServerOutbox outbox, DurableLog log,
    LocalChecksums checksums, Applier applier, TrialConnections trials)
{
    public LocalChecksums Checksums => checksums;

    public DurableLog Log => log;

    public TrialConnections Trials => trials;

    public ApplyStall ApplyStall => applier.Stalls.Current;

    /// <summary>Describes this server and all members that it knows.</summary>
    public AgentReply DescribeAgent(MonoTime now)
    {
        RaftStatus status = self.Raft.Status;
        return new AgentReply(status, MemberView.WithoutReplaced(ListMembers(status, now)))
        {
            Leader = status.Leader.IsNone ? default : members.AddressOf(status.Leader),
            LeaderContact = status.LeaderContact is { } heard ? now - heard : null,
            RecoveredThrough = self.RecoveredThrough,
            PendingSkip = FindPendingSkip(),
        };
    }

    /// <summary>Lists all servers, including those that others have replaced.</summary>
    public MemberView.Observation[] ListMembers(RaftStatus status, MonoTime now) =>
        members.View.List(status, members.LeaderSince, self.RecoveredThrough, now);

    /// <summary>Describes the latest Raft configuration.</summary>
    public RaftConfigurationReply DescribeConfiguration()
    {
        RaftStatus status = self.Raft.Status;
        List<RaftConfigurationServer> servers = [];
        foreach (ConfiguredServer server in ListConfiguredServers())
        {
            int protocol = server.Id == self.Id
                ? AutopilotView.RaftProtocol
                : members.Table.FindLatest(server.Address)?.Announcement?.RaftProtocol
                    ?? members.Roster.Find(server.Id)?.Member.RaftProtocol ?? 0;
            servers.Add(new RaftConfigurationServer(
                server.Id, NodeNameAt(server.Address), server.Address, server.Id == status.Leader, server.Suffrage,
                protocol > 0 ? protocol.ToString(CultureInfo.InvariantCulture) : "unknown"));
        }

        return new RaftConfigurationReply(status.ConfigurationIndex, servers)
        {
            Commit = status.Commit,
            Absent =
            [
                // Operators name a server by its id, so the earlier data directories of a fixed id are left out.
                .. status.Configuration.Absent
                    .Where(server => !status.Configuration.Contains(server.Id)
                        && status.Configuration.FindAbsent(server.Id) == server)
                    .Select(server => new RaftConfigurationServer(
                        server.Id, server.JoinedAs.Length > 0 ? server.JoinedAs : NodeNameAt(server.Address), server.Address,
                        IsLeader: false, Suffrage.NonVoter, "unknown")),
            ],
        };
    }

    /// <summary>
    /// Responds to a stats request of autopilot, and applies the roster delta and checksum verdict that come with it.
    /// </summary>
    public void RespondWithStats(in Envelope envelope, StatsRequest request, MonoTime now)
    {
        if (envelope.From == self.Raft.Leader)
        {
            members.Roster.Apply(request.Roster, now);
            checksums.Poll(request.Verdict, now);
        }

        outbox.Respond(envelope, Lane.Datagram, ServerMessage.Of(DescribeStats(request, now)));
        log.ProbeIdleDisk(now);
    }

    /// <summary>Returns this server's stats.</summary>
    public StatsReply DescribeStats(StatsRequest request, MonoTime now)
    {
        RaftStatus status = self.Raft.Status;
        Duration contact = status.LeaderContact is { } heard ? now - heard : new Duration(-1);
        if (status.Role == RaftRole.Leader)
        {
            contact = Duration.Zero;
        }

        ServerStats stats = new(contact, status.LastTerm, status.LastIndex)
        {
            Divergence = checksums.Latest.Divergence,
            IsDiskStalled = log.IsDiskStalled(now),
            ApplyStall = ApplyStall,
        };
        return new(request.Round, stats)
        {
            Restore = request.Round == 0 ? applier.Restores.Report(request.Restore, applier.Applied, applier.Submitted) : null,
            Checksums = checksums.Latest.Samples,
            IsDiskFull = log.IsDiskFull,
            FreeBytes = disk.FreeBytes,
            RosterVersion = members.Roster.Version,
            FailedTrial = trials.LastFailure(now),
        };
    }

    /// <summary>Whether the disk of this server, or of a configured one, was full when it last reported.</summary>
    public bool IsDiskFull(ServerId id) => id == self.Id
        ? log.IsDiskFull
        : self.Raft.Configuration.TryFind(id, out ConfiguredServer server) && members.Find(server)?.IsDiskFull == true;

    /// <summary>Returns the no-leader error, with the causes that this server can observe.</summary>
    public ErrorReply ExplainNoLeader(MonoTime now)
    {
        // Without a leader, every server announces itself to all others, so each should have been heard from recently.
        Duration timeout = self.Options.AnnounceInterval * 3;
        List<string> unresponsive = [];
        foreach (ConfiguredServer server in ListConfiguredServers())
        {
            bool isHeard = members.Find(server) is { } member && self.Listening.Elapsed(member.HeardAt, now) <= timeout;
            if (server.Suffrage == Suffrage.Voter && server.Id != self.Id && !isHeard)
            {
                unresponsive.Add($"{members.DisplayName(server.Id)} ({server.Address})");
            }
        }

        List<string> causes = [];
        if (unresponsive.Count > 0)
        {
            causes.Add($"no response from the voters {string.Join(", ", unresponsive)}");
        }

        if (self.Raft.IsDisplaced && self.Raft.Configuration.TryFind(self.Id, out ConfiguredServer localEntry))
        {
            causes.Add(
                $"{self.Options.Name} runs at {self.Options.Address} and was at {localEntry.Address}, where the original "
                + "server may still be running");
        }

        if (log.IsDiskFull)
        {
            causes.Add($"the disk of {self.Options.Name} is full");
        }

        return causes.Count == 0
            ? ClientRequests.NoLeader
            : ClientRequests.NoLeader with { Text = ErrorPrefix.NoLeaderWithCauses + string.Join("; ", causes) };
    }

    // An engine may list the servers that a recovery has removed until a leader commits it. An operator must not start those.
    private IEnumerable<ConfiguredServer> ListConfiguredServers() => self.Raft.Leader.IsNone
        ? self.Raft.Configuration.Members.Where(server => !self.Raft.IsRemovedInRecoveredLog(server.Id))
        : self.Raft.Configuration.Members;

    private string NodeNameAt(ServerAddress address)
    {
        string name = members.Names.At(address);
        return name.Length == 0 ? MemberView.Unknown : name;
    }

    // Returns the first pending skip that this server knows of; null if there is none.
    private PendingSkip? FindPendingSkip()
    {
        // An announcement outlives the wait, but not this server's progress past the entry.
        ConfiguredServer[] servers = [.. self.Raft.Configuration.Servers];
        LogIndex applied = self.Raft.Status.Applied;
        Skip[] awaited = [.. servers.Select(AwaitedBy).OfType<Skip>().Where(IsUndecided).OrderBy(static one => one.Index)];
        if (awaited is not [var skip, ..])
        {
            return null;
        }

        ServerId[] waiting = [.. servers.Where(server => AwaitedBy(server) == skip).Select(static server => server.Id)];
        ServerId[] missing = [.. servers.Select(static server => server.Id).Except(waiting)];
        string until = missing.Length == 0 ? "a leader confirms the skip" : $"all servers agree; missing: {NamesOf(missing)}";
        string setting = $"{self.Options.SkipSetting}={Skip.Join(skips.Manual.Append(skip))}";
        string cause = skip.IsAutomatic ? $", which has thrown {skip.Cause}," : "";
        return new(
            waiting,
            $"{NamesOf(waiting)} {(waiting.Length == 1 ? "waits" : "wait")} to skip {skip.Description}{cause} until {until}",
            skip.IsAutomatic ? DataRemedies.ForFailedCommand(setting) : DataRemedies.ForPendingSkip(setting));

        Skip? AwaitedBy(ConfiguredServer server)
        {
            Announcement? peer = members.Find(server)?.Announcement;
            return server.Id == self.Id ? skips.Awaited : peer?.AwaitedSkip ?? peer?.PromisedSkip;
        }

        bool IsUndecided(Skip one) => one == skips.Awaited || (one.Index > applied && !skips.Agreed.Contains(one));

        string NamesOf(ServerId[] ids) => string.Join(", ", ids.Select(members.DisplayName).Order(StringComparer.Ordinal));
    }
}
