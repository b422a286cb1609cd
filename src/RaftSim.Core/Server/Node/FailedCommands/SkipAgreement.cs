using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Reaches agreement on the skip that this server is waiting for. The leader proposes it once every configured server is waiting
/// for it, which proves that none has applied the command. If one has applied the command, this server stops.
/// </summary>
/// <remarks>
/// A leader with on-disk state cannot take a snapshot while it waits. So a server that needs a snapshot to reach the command
/// counts as agreeing: it cannot have applied the command, and its snapshot will list the skip. A server waits because of its
/// setting, or because of a promise: see <see cref="FailedCommands"/>.
/// </remarks>
internal sealed class SkipAgreement(
    ThisServer self, WallClock wallClock, SkipState skips, Reporter events, IdGenerator identities, MemberDirectory members,
    Shutdown shutdown, Applier applier, FailedCommands failures, Announcer announcer, Proposer proposer,
    Func<ServerId, LogIndex, MonoTime, bool> isWaitingForSnapshot)
{
    private (Term Term, Skip Skip) _proposed;
    private Skip? _polledSkip;
    private Skip? _polledPromise;

    /// <summary>When to poll the other servers again.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    /// <summary>Handles the announcement of another server.</summary>
    public void HandleAnnouncement(in Envelope envelope, Announcement announcement)
    {
        applier.Skips.AddPeerSkips(announcement.Skips);
        if (envelope.Cluster != self.Cluster)
        {
            return;
        }

        failures.HandleAnnouncement(envelope, announcement);
        if (skips.AwaitedBySetting is { } skip && announcement.HasCompleted(skip))
        {
            shutdown.Fail(
                $"{self.Options.Name} cannot skip {skip.Description}, because {announcement.Name} has applied it: remove "
                + $"{skip} from {self.Options.SkipSetting}, and look for the cause of the failure on this server");
        }
    }

    /// <summary>Runs pending work. Returns whether the consensus engine may have new output.</summary>
    public bool Advance(MonoTime now)
    {
        applier.Queue.Release();
        if (applier.Skips.Failure is { } failure)
        {
            shutdown.Fail(failure);
            return false;
        }

        failures.Advance();
        if (skips.Awaited is not { } skip || self.IsFailed)
        {
            NextDeadline = MonoTime.Never;
            return false;
        }

        return self.Raft.TryDeliverPast(skip.Index) || SeekAgreement(skip, now);
    }

    // A separate method, because its closure would otherwise be allocated in every event-loop iteration.
    private bool SeekAgreement(Skip skip, MonoTime now)
    {
        // While an engine replays a recovered log, its configuration may still be the one from before the recovery.
        List<ConfiguredServer> others =
            self.IsRecoveredAlone ? [] : [.. self.Raft.Configuration.Servers.ToArray().Where(server => server.Id != self.Id)];
        List<ConfiguredServer> missing = others.FindAll(server => !Agrees(server, skip, now));
        if (skip != _polledSkip || skips.AwaitedByPromise != _polledPromise || now >= NextDeadline)
        {
            if (skip == _polledSkip && now >= NextDeadline && missing.FindAll(one => NeedsOperator(one, now)) is [_, ..] absent)
            {
                ReportMissing(skip, string.Join(", ", absent.Select(server => members.DisplayName(server.Id))));
            }

            _polledSkip = skip;
            _polledPromise = skips.AwaitedByPromise;
            NextDeadline = now + self.Options.AnnounceInterval;
            others.ForEach(server => announcer.Announce(members.AddressOf(server), wantsResponse: true));
        }

        return missing.Count == 0 && Decide(skip, others) is { } decided && TryPropose(decided, now);
    }

    // Returns the skip to propose now that the others wait, if any. Only an operator may decide without a removed server.
    private Skip? Decide(Skip skip, List<ConfiguredServer> others)
    {
        Skip? own = skips.AwaitedBySetting ?? skips.AwaitedByPromise;
        int promised = others.Count(server => members.Find(server)?.Announcement?.PromisedSkip == skip);
        if (own is not { } awaited || (!awaited.IsAutomatic && promised == 0))
        {
            return own;
        }

        if (skips.Members.FindRemovedAfter(skip.Index, static _ => true) is not null || !AreAllMembers(others))
        {
            return null;
        }

        return promised == others.Count ? awaited : awaited with { Cause = null };
    }

    // An engine may use an earlier configuration than its log has, and may have one that it has not stored yet.
    private bool AreAllMembers(List<ConfiguredServer> others) =>
        skips.Members.Latest.Members.Concat(self.Raft.LatestConfiguration.Members)
            .All(member => member.Disk == self.Disk || others.Exists(other => other.Disk == member.Disk))
        && skips.Members.Latest.Members.All(member => self.Raft.LatestConfiguration.Contains(member.Id));

    private bool Agrees(in ConfiguredServer server, Skip skip, MonoTime now) => members.Find(server)?.Announcement is { } peer
        && (peer.AwaitedSkip == skip || peer.PromisedSkip == skip || isWaitingForSnapshot(server.Id, skip.Index, now));

    // A running server makes its promise by itself, however slowly it reaches the command.
    private bool NeedsOperator(in ConfiguredServer server, MonoTime now) =>
        skips.AwaitedBySetting is not null || members.Find(server) is not { } member
        || !members.Detector.IsHeard(member, now);

    private void ReportMissing(Skip skip, string missing) => events.ReportRefusal(EventAction.Contact, ReasonCode.NotKnown,
        $"{skip.Description} is skipped only when all servers agree: start {missing}"
        + (skips.AwaitedBySetting is null ? "" : $" with {skip} in {self.Options.SkipSetting}")
        + "; for a server that cannot start, run raftsim help poison-command", self.Id);

    private bool TryPropose(Skip skip, MonoTime now)
    {
        if (self.Raft.Role != RaftRole.Leader || _proposed == (self.Raft.Term, skip))
        {
            return false;
        }

        SkipCommand command = new(skip) { Id = identities.NextCommand(self.Id), Time = wallClock.At(now) };
        bool isAccepted = proposer.ProposeInternal(command, now) is not null;
        _proposed = isAccepted ? (self.Raft.Term, skip) : default;
        return isAccepted;
    }
}
