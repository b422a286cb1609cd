using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Core.Tests.Server;

/// <summary>
/// Discovery and leadership of the server s1 without a <see cref="ServerNode"/>. The servers s1 to s3 are listed, at a1 to a3.
/// The rig records what the parts send and report, and every write is durable at once.
/// </summary>
internal sealed class PartsRig : ITransport, IServerEvents, IDisk, IApplyStage
{
    public static readonly ClusterId Cluster = new(7, 7);

    private readonly Applier _applier;
    private readonly StatusChanges _changes;

    /// <summary>
    /// Starts with an empty log, or as the only voter of a cluster with the given non-voters, and the terms of further entries.
    /// </summary>
    public PartsRig(int[]? nonVoters = null, ulong[]? terms = null)
    {
        ServerOptions options = new()
        {
            Name = "s1",
            Address = new("a1"),
            WallClockOrigin = default,
            Peers = [new("s1", new("a1")), new("s2", new("a2")), new("s3", new("a3"))],
        };
        Self = new ThisServer(options, engine: null, Now);
        Reporter events = new(Self, this);
        IdGenerator identities = new(new Prng(1));
        MemberDirectory members = new(Self, events, 0);
        Members = members;
        ServerOutbox outbox = new(Self, members, this);
        GracefulLeave departure = new(Self, events);
        WatchedDisk disk = new(this, Self.Listening, options.ElectionTimeout);
        SkipState skips = new(options.SkipCommands);
        LocalChecksums checksums = new(Self, events, this);
        ClientRequests callers = new(Self, new DivergenceGate(options.Name, checksums), events, outbox, departure);
        Requests = callers.Pending;
        Shutdown shutdown = new(Self, skips, events, callers, departure);
        DurableLog log = new(Self, skips, events, shutdown, identities, disk);
        _applier = new Applier(Self, skips, events, callers, new InDoubtWrites(Self, callers.Pending), this);
        Compatibility compatibility = new(Self, members, callers, _applier.State);
        Compatibility = compatibility;
        Discovery = new Discovery(Self, skips, events, identities, members, outbox, log, departure, compatibility, shutdown);
        StatusReports reports = new(
            Self, disk, skips, members, outbox, log, checksums, _applier, new TrialConnections(Self, members));
        Leadership = new Leadership(
            Self, new WallClock(options.WallClockOrigin), disk, skips, events, identities, members, outbox, callers, reports,
            _applier, compatibility, Discovery, new AvailabilityProbe(Self, members, outbox, log, shutdown, reports));
        _changes = new StatusChanges(Self, events, members, Leadership.Autopilot);

        RecoveredState recovered = nonVoters is null ? RecoveredState.Empty : Formed(nonVoters, terms ?? []);
        Self.SetIdentity(new("s1"), new(0, 1));
        Self.EnterCluster(recovered.Cluster, isSaved: true);
        Self.Start(new RaftNode(options.ToRaftOptions() with { Self = Self.Id }, recovered, new Prng(2), Now), Now);
        _changes.Start();
        members.Start(Now);
        Discovery.Start(Now);
    }

    public MonoTime Now { get; set; }

    public ThisServer Self { get; }

    public MemberDirectory Members { get; }

    public Compatibility Compatibility { get; }

    public Discovery Discovery { get; }

    public Leadership Leadership { get; }

    public List<Envelope> Sent { get; } = [];

    public PendingRequests Requests { get; }

    public List<ServerReply> Replies { get; } = [];

    public List<ServerEvent> Events { get; } = [];

    /// <summary>Returns the announcement of a server, by default from its own address and with its own name.</summary>
    public static Envelope From(int server, ClusterId cluster = default, string? address = null, string? name = null) => new()
    {
        Cluster = cluster,
        From = new($"s{server}"),
        FromDisk = new(0, (ulong)server),
        FromAddress = new(address ?? $"a{server}"),
        ToAddress = new("a1"),
        Lane = Lane.Datagram,
        Message = ServerMessage.Of(new Announcement
        {
            Name = name ?? $"s{server}",
            Region = "global",
            Version = "1.0.0",
            RaftProtocol = AutopilotView.RaftProtocol,
            IsEmpty = cluster.IsNone,
            PeerListHash = 0,
            Intent = JoinIntent.None,
            CommandLevel = ClusterCommand.CurrentLevel,
        }),
    };

    public AnnouncementOutcome Hear(in Envelope envelope) =>
        Discovery.HandleAnnouncement(envelope, (Announcement)envelope.Message.Body!, Now);

    /// <summary>
    /// Passes an announcement to both parts, as the facade does for a server outside the configuration. It confirms the latest
    /// configuration.
    /// </summary>
    public void Welcome(in Envelope envelope)
    {
        Assert.Equal(AnnouncementOutcome.FromNonMember, Hear(envelope));
        Announcement confirmed = (Announcement)envelope.Message.Body! with { ConfirmedIndex = Self.Raft.ConfigurationIndex };
        Leadership.HandleNonMember(envelope, confirmed, Now);
        Settle();
    }

    /// <summary>Lets s1 win an election, which <see cref="Leadership"/> has not seen yet.</summary>
    public void Elect()
    {
        Self.Raft.Campaign(Now);
        Settle();
        Assert.Equal(RaftRole.Leader, Self.Raft.Role);
    }

    /// <summary>Stores, commits and applies all that the consensus has appended.</summary>
    public void Settle()
    {
        while (Self.Raft.TryTakeReady(out Ready ready))
        {
            foreach (ReadOnlyMemory<LogEntry> entries in ready.Committed)
            {
                _applier.Commit(entries.Span);
            }

            if (ready.Write is { } batch)
            {
                Self.Raft.WriteCompleted(batch.Sequence, Now);
            }

            _applier.Flush(Now);
        }

        _changes.Report(Now);
    }

    public bool TrySend(in Envelope envelope)
    {
        Sent.Add(envelope);
        return true;
    }

    public void Raised(in ServerEvent serverEvent) => Events.Add(serverEvent);

    public void Replied(ulong requestId, ServerReply reply) => Replies.Add(reply);

    public void Submit(in DiskOp op) => throw new NotSupportedException();

    public void Submit(ApplyJob job) => Assert.IsType<ChecksumJob>(job);

    private static RecoveredState Formed(int[] nonVoters, ulong[] terms)
    {
        Configuration configuration = new([.. nonVoters.Prepend(1).Select(static server => new ConfiguredServer(
            new($"s{server}"), new($"a{server}"), new(0, (ulong)server),
            server == 1 ? Suffrage.Voter : Suffrage.NonVoter, new(1)))]);
        return new RecoveredState
        {
            Cluster = Cluster,
            HardState = new(new(1), default),
            Entries =
            [
                new(new(1), new(1), EntryKind.Configuration, WireCodec.Configurations.Encode(configuration)),
                .. terms.Select(static (term, i) => new LogEntry(new((ulong)i + 2), new(term), EntryKind.Noop, default)),
            ],
        };
    }
}
