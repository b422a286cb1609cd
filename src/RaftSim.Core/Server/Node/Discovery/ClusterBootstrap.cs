using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Bootstraps a new cluster from the initial peers. See docs/internals/decisions/0002-forming-a-cluster.md.</summary>
internal sealed class ClusterBootstrap(
    ThisServer self, Reporter events, IdGenerator identities, MemberDirectory members, DurableLog log, JoinState joinState,
    InitRequests requests, MembershipReasons reasons)
{
    private static readonly Term _bootstrapTerm = new(1);

    private FirstCluster? _first;

    // The start of the latest formation delay that has passed.
    private MonoTime? _delayElapsedSince;

    /// <summary>
    /// What the initial peers have announced. Created lazily, because it needs this server's identity, which is known only after
    /// startup.
    /// </summary>
    public FirstCluster First =>
        _first ??= new(self.Options.Peers, new PeerIdentity(self.Options.Address, self.Id, self.Disk), self.Options.Region);

    /// <summary>
    /// Whether this server is willing to take part in a bootstrap. A server that follows a leader belongs to a running cluster,
    /// even if no entry has reached it yet.
    /// </summary>
    public bool AgreesToBootstrap => self.HasEmptyLog && self.Raft.Leader.IsNone && HasDelayElapsed && !joinState.IsJoining;

    /// <summary>When <see cref="TryEndDelay"/> is due.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    private bool HasDelayElapsed => _delayElapsedSince is not null && _delayElapsedSince == requests.PermittedSince;

    /// <summary>
    /// Ends the formation delay if the server has listened for that long since a bootstrap was permitted. Returns whether this
    /// call ended it.
    /// </summary>
    public bool TryEndDelay(MonoTime now)
    {
        NextDeadline = MonoTime.Never;
        if (HasDelayElapsed || !self.HasEmptyLog || requests.PermittedSince is not { } since)
        {
            return false;
        }

        MonoTime end = self.Listening.Deadline(since, self.Options.FormationDelay);
        if (now < end)
        {
            // A server notices its own pause only by a missed deadline, and an empty one has hardly any others.
            NextDeadline = MonoTime.Min(end, now + ListeningClock.Tolerance);
            return false;
        }

        _delayElapsedSince = since;
        return true;
    }

    /// <summary>
    /// Writes the initial configuration if this server is the designated writer and all peers agree. Returns whether it did.
    /// </summary>
    public bool TryBegin(bool canBootstrap)
    {
        bool isFresh = !log.IsBootstrapping && self.Cluster.IsNone && self.HasEmptyLog;
        bool mayForm = isFresh && canBootstrap && HasDelayElapsed;
        if (!mayForm || First.TryForm(out _) is not { } configuration || !CheckServers(configuration))
        {
            return false;
        }

        // The request may have expired since it was read, for example while this process was paused.
        requests.Poll();
        if (!HasDelayElapsed)
        {
            return false;
        }

        LogEntry[] entries =
        [
            new(new LogIndex(1), _bootstrapTerm, EntryKind.Configuration, self.Options.Codec.Encode(configuration)),
        ];
        log.WriteBootstrap(new RecoveredState
        {
            Cluster = identities.NewClusterId(),
            HardState = new HardState(_bootstrapTerm, default),
            Entries = entries,
        });
        return true;
    }

    /// <summary>Reports a region or peer list mismatch with the sender, which blocks the bootstrap.</summary>
    public void ReportBlockedReason(in Envelope envelope, Announcement announcement)
    {
        if (!string.Equals(announcement.Region, self.Options.Region, StringComparison.Ordinal))
        {
            string text = $"{announcement.Name} at {envelope.FromAddress} is in region {announcement.Region}, not "
                + $"{self.Options.Region}: it cannot be part of this cluster";
            events.ReportRefusal(EventAction.FormCluster, ReasonCode.OtherRegion, text, envelope.From);
            reasons.RecordMismatch(envelope, announcement, ReasonCode.OtherRegion, text);
        }
        else if (announcement.PeerListHash != First.ListHash)
        {
            string text = $"{announcement.Name} at {envelope.FromAddress} has a different list of peers than "
                + string.Join(", ", First.Listed) + ": the cluster cannot form until the lists are the same";
            events.ReportRefusal(EventAction.FormCluster, ReasonCode.OtherPeers, text, envelope.From);

            // A running cluster admits a server with any list.
            if (announcement.IsEmpty)
            {
                reasons.RecordMismatch(envelope, announcement, ReasonCode.OtherPeers, text);
            }
        }
    }

    private bool CheckServers(Configuration configuration) =>
        CheckDistinctNames(configuration) && (self.Options.BootstrapsWithoutVoter || CheckHasVoter(configuration));

    // Every initial peer votes at first, and autopilot can demote a read replica only in favour of another server.
    private bool CheckHasVoter(Configuration configuration)
    {
        foreach (ConfiguredServer server in configuration.Servers)
        {
            IReadOnlyDictionary<string, string>? tags =
                server.Id == self.Id ? self.Options.Meta : members.Find(server)?.Announcement?.Meta;
            if (tags is null || !ServerTraits.IsReadReplica(tags))
            {
                return true;
            }
        }

        Refuse(ReasonCode.ReadReplica,
            $"{self.Options.ReadReplicaSetting} makes {self.Options.Name} a read replica, and read replicas alone cannot form a "
            + "cluster: join it to a running one", self.Id, self.Options.Address);
        return false;
    }

    private bool CheckDistinctNames(Configuration configuration)
    {
        SortedDictionary<string, ServerAddress> owners = new(StringComparer.Ordinal);
        foreach (ConfiguredServer server in configuration.Servers)
        {
            string name = members.NameOf(server);
            if (!owners.TryAdd(name, server.Address))
            {
                Refuse(ReasonCode.SameName,
                    $"the servers at {owners[name]} and {server.Address} are both called {name}: the cluster cannot form "
                    + "until each has a unique name", server.Id, server.Address);
                return false;
            }
        }

        return true;
    }

    private void Refuse(ReasonCode reason, string text, ServerId subject, ServerAddress address)
    {
        events.ReportRefusal(EventAction.FormCluster, reason, text, subject);
        reasons.Record(MembershipReasonKind.Refused, address, reason, text);
    }
}
