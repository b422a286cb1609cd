using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Knows the other servers: which were heard, at which address each one counts, what it is called, and whether it is alive. For
/// servers that return at new addresses, see docs/decisions/0008-one-identity-one-place.md.
/// </summary>
internal sealed class MemberDirectory
{
    private readonly ThisServer _self;
    private readonly Reporter _events;

    // The leader at the address where it was last heard, whatever the configuration says.
    private Member? _leaderPlace;

    public MemberDirectory(ThisServer self, Reporter events, ulong firstRosterVersion)
    {
        _self = self;
        _events = events;
        Table = new MemberTable { SilenceMax = self.Options.FailureTimeout };
        Roster = new Roster(firstRosterVersion);
        Names = new NodeNames(self.Options, Table) { Roster = Roster };
        View = new MemberView(self.Options, Table, Roster, Names);
        Detector = new FailureDetector(Table, self.Options.FailureTimeout);
        Places = new MemberPlaces(self.Options, Table, default);
    }

    public MemberTable Table { get; }

    public Roster Roster { get; }

    public NodeNames Names { get; }

    public MemberView View { get; }

    public FailureDetector Detector { get; }

    public MemberPlaces Places { get; private set; }

    /// <summary>When this server last became the leader.</summary>
    public MonoTime LeadsSince { get; private set; }

    /// <summary>
    /// This server's entry in the configuration, or the default value if it has no entry. A removed server keeps its previous
    /// entry until it knows that the removal is committed, because the others may need it to elect a leader (§4.2.2).
    /// </summary>
    public ConfiguredServer OwnEntry =>
        _self.Raft.Configuration.TryFind(_self.Id, out ConfiguredServer own)
        || _self.Raft.SettledConfiguration.TryFind(_self.Id, out own)
            ? own
            : default;

    /// <summary>Begins to follow a consensus that has just started.</summary>
    public void Start(MonoTime now)
    {
        Detector.Places = Places = new MemberPlaces(_self.Options, Table, _self.Id);
        FollowConfiguration(now);
    }

    /// <summary>Begins a term in which this server leads.</summary>
    public void BeginTerm(MonoTime now)
    {
        LeadsSince = now;
        Roster.BeginTerm();
        Detector.BeginTerm(_self.Id, now);
    }

    /// <summary>Records a sign of life from the sender of a message.</summary>
    public Member Heard(in Envelope envelope, MonoTime now) =>
        Table.Heard(envelope.From, envelope.FromDisk, envelope.FromAddress, now);

    /// <summary>Finds the process that sent a message; <see langword="null"/> if it was never recorded.</summary>
    public Member? SenderOf(in Envelope envelope) => Table.Find(envelope.From, envelope.FromDisk, envelope.FromAddress);

    /// <summary>Finds a configured server, wherever it was last heard; <see langword="null"/> if it never was.</summary>
    public Member? Find(in ConfiguredServer server) => Table.Find(server.Id, server.Disk);

    /// <summary>Finds a leader where it was last heard as one.</summary>
    public Member? FindLeader(ServerId id) => _leaderPlace?.Id == id ? _leaderPlace : Table.FindLatest(id);

    /// <summary>On the leader: whether a configured server counts as alive.</summary>
    public bool IsAlive(in ConfiguredServer server, MonoTime now) => Detector.IsAlive(server, now);

    /// <summary>Whether the list that this server was started with contains the address.</summary>
    public bool IsListed(ServerAddress address) => Places.IsListed(address);

    /// <summary>Returns the address from which a configured server counts.</summary>
    public ServerAddress AddressOf(in ConfiguredServer server) => Places.AddressOf(server);

    /// <summary>Returns the address of any server, configured or only heard; none if it is not known.</summary>
    public ServerAddress AddressOf(ServerId id)
    {
        if (id == _self.Raft.Leader && _leaderPlace?.Id == id)
        {
            return _leaderPlace.Address;
        }

        return _self.Raft.Configuration.TryFind(id, out ConfiguredServer server)
            ? AddressOf(server)
            : Table.FindLatest(id)?.Address ?? default;
    }

    /// <summary>Returns the member name of a configured server; empty if it is not known.</summary>
    public string NameOf(in ConfiguredServer server) => server.Id == _self.Id ? Names.Own : Names.Of(server);

    /// <summary>The human-readable name of a server: its node name, or its id if the name is not known.</summary>
    public string Display(ServerId id)
    {
        string name = id == _self.Id ? Names.Own : Names.At(AddressOf(id));
        int dot = name.LastIndexOf('.');
        return name.Length == 0 ? id.ToString() : name[..(dot < 0 ? name.Length : dot)];
    }

    /// <summary>Whether this server has heard no leader for the failure timeout.</summary>
    public bool IsLongLeaderless(MonoTime now)
    {
        RaftStatus status = _self.Raft.Status;
        return status.Leader.IsNone && now - (status.LeaderContact ?? _self.StartedAt) > _self.Options.FailureTimeout;
    }

    /// <summary>Adopts the latest configuration.</summary>
    public void FollowConfiguration(MonoTime now)
    {
        Places.Follow(_self.Raft.Configuration);
        Names.Configuration = _self.Raft.Configuration;
        JudgeOwnPlace(now);
    }

    /// <summary>Lets the consensus know whether this server may campaign at its address.</summary>
    public void JudgeOwnPlace(MonoTime now) => _self.Raft.IsDisplaced = !Places.MayCampaign(OwnEntry, now, IsLongLeaderless(now));

    /// <summary>Records that no process listens at an address. If the leader was there, an election can begin at once.</summary>
    public void NoteRefusedConnection(ServerAddress address, MonoTime now)
    {
        if (_self.BuiltIn is { Leader: { IsNone: false } leader } raft && AddressOf(leader) == address)
        {
            raft.NoteStopped(leader, now);
        }
    }

    /// <summary>Records where the leader is, if the message is from the leader.</summary>
    public void NoteLeaderPlace(in Envelope envelope, in RaftMessage message)
    {
        bool isFromLeader = message.From == _self.Raft.Leader
            && message.Kind is RaftMessageKind.Append or RaftMessageKind.Heartbeat or RaftMessageKind.Snapshot;
        if (isFromLeader)
        {
            _leaderPlace = SenderOf(envelope);
        }
    }

    /// <summary>
    /// Whether a configured server counts from the address of the announcement, either already or from now on.
    /// </summary>
    public bool IsInPlace(in Envelope envelope, MonoTime now)
    {
        if (!_self.Raft.Configuration.TryFind(envelope.From, out ConfiguredServer server) || server.Disk != envelope.FromDisk)
        {
            return false;
        }

        if (Places.IsAt(server, envelope.FromAddress))
        {
            return true;
        }

        ServerAddress before = AddressOf(server);
        Member member = SenderOf(envelope)!;
        if (!Places.Announced(server, member, now, IsLongLeaderless(now), _self.Raft.SettledConfiguration))
        {
            return false;
        }

        _events.Raise(ServerEventKind.Membership, new(EventAction.Contact, EventPhase.Done, ReasonCode.NewAddress),
            $"{Display(server.Id)} has moved from {before} to {envelope.FromAddress}", server.Id);
        return true;
    }
}
