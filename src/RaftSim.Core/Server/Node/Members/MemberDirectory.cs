using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Tracks the other servers: last contact, effective address, name and liveness. For servers that return at new addresses, see
/// docs/internals/decisions/0008-one-identity-one-place.md.
/// </summary>
internal sealed class MemberDirectory
{
    private readonly ThisServer _self;
    private readonly Reporter _events;

    // The leader at the address it was last heard from, regardless of the configuration.
    private Member? _lastHeardLeader;

    public MemberDirectory(ThisServer self, Reporter events, ulong firstRosterVersion)
    {
        _self = self;
        _events = events;
        Table = new MemberTable { SilenceMax = self.Options.FailureTimeout, Listening = self.Listening };
        Roster = new Roster(firstRosterVersion);
        Names = new NodeNames(self.Options, Table) { Roster = Roster };
        View = new MemberView(self.Options, Table, Roster, Names, self.CodeVersion);
        Detector = new FailureDetector(Table, self.Options.FailureTimeout);
        Addresses = new MemberAddresses(self.Options, Table, default);
    }

    public MemberTable Table { get; }

    public Roster Roster { get; }

    public NodeNames Names { get; }

    public MemberView View { get; }

    public FailureDetector Detector { get; }

    public MemberAddresses Addresses { get; private set; }

    /// <summary>When this server last became the leader.</summary>
    public MonoTime LeaderSince { get; private set; }

    /// <summary>
    /// This server's entry in the configuration, or the default value if it has no entry. A removed server keeps its previous
    /// entry until it knows that the removal is committed, because the others may need it to elect a leader (§4.2.2).
    /// </summary>
    public ConfiguredServer LocalEntry =>
        _self.Raft.Configuration.TryFind(_self.Id, out ConfiguredServer entry)
        || _self.Raft.SettledConfiguration.TryFind(_self.Id, out entry)
            ? entry
            : default;

    /// <summary>This server's last entry in its log, which DotNext uses only once it is committed.</summary>
    public ConfiguredServer LoggedEntry =>
        _self.Raft.LatestConfiguration.TryFind(_self.Id, out ConfiguredServer entry) ? entry : LocalEntry;

    /// <summary>Initializes from a consensus engine that has just started.</summary>
    public void Start(MonoTime now)
    {
        Addresses = new MemberAddresses(_self.Options, Table, _self.Id);
        Detector.Addresses = Addresses;
        ApplyConfiguration(now);
    }

    /// <summary>Begins a term in which this server leads.</summary>
    public void BeginTerm(MonoTime now)
    {
        LeaderSince = now;
        Roster.BeginTerm();
        Detector.BeginTerm(_self.Id, now);
    }

    /// <summary>Records contact with the sender of a message.</summary>
    public Member RecordContact(in Envelope envelope, MonoTime now) =>
        Table.Heard(envelope.From, envelope.FromDisk, envelope.FromAddress, now);

    /// <summary>Finds the process that sent a message; <see langword="null"/> if it was never recorded.</summary>
    public Member? SenderOf(in Envelope envelope) => Table.Find(envelope.From, envelope.FromDisk, envelope.FromAddress);

    /// <summary>
    /// Finds a configured server wherever it was last heard from, but not a clone that runs beside it. Returns
    /// <see langword="null"/> if it was never heard from.
    /// </summary>
    public Member? Find(in ConfiguredServer server) => Table.FindOriginal(server.Id, server.Disk, AddressOf(server));

    /// <summary>Whether the latest announcement of a process shows a release that this one refuses.</summary>
    public bool IsTooOld(ServerId id, DiskId disk, ServerAddress address) =>
        Table.Find(id, disk, address)?.Announcement is { IsTooOld: true };

    /// <summary>Finds a leader, preferring the process that last sent a leader's message.</summary>
    public Member? FindLeader(ServerId id) => _lastHeardLeader?.Id == id ? _lastHeardLeader : Table.FindLatest(id);

    /// <summary>Leader only: whether a configured server is considered alive.</summary>
    public bool IsAlive(in ConfiguredServer server, MonoTime now) => Detector.IsAlive(server, now);

    /// <summary>Whether the address is in this server's initial peer list.</summary>
    public bool IsInitialPeer(ServerAddress address) => Addresses.IsInitialPeer(address);

    /// <summary>Whether the address is that of an initial peer or of a configured server.</summary>
    public bool IsServerAddress(ServerAddress address) =>
        IsInitialPeer(address) || _self.Raft.Configuration.Members.Any(server => server.Address.IsSameAs(address));

    /// <summary>Returns a configured server's effective address (see <see cref="MemberAddresses"/>).</summary>
    public ServerAddress AddressOf(in ConfiguredServer server) => Addresses.AddressOf(server);

    /// <summary>Returns the address of any known server, in the configuration or not; none if it is unknown.</summary>
    public ServerAddress AddressOf(ServerId id) => _self.Raft.Configuration.TryFind(id, out ConfiguredServer server)
        ? RouteTo(server)
        : LeaderAddressOf(id) ?? Table.FindLatest(id)?.Address ?? default;

    /// <summary>Returns a server's effective address or, if it leads, the address from which it does so.</summary>
    /// <param name="server">Its entry. A proposed one takes precedence, because that has replaced the server's move.</param>
    public ServerAddress RouteTo(ConfiguredServer server) => LeaderAddressOf(server.Id) ?? AddressOf(
        _self.Raft.Configuration.TryFind(server.Id, out ConfiguredServer latest) && latest.Disk == server.Disk ? latest : server);

    /// <summary>Returns the member name of a configured server; empty if it is not known.</summary>
    public string NameOf(in ConfiguredServer server) => server.Id == _self.Id ? Names.Own : Names.Of(server);

    /// <summary>Returns the tags of this server and of all configured ones, as announced or as listed by a leader.</summary>
    public IEnumerable<IReadOnlyDictionary<string, string>> AllTags(MonoTime now) =>
        from server in View.List(_self.Raft.Status, LeaderSince, recoveredThrough: default, now)
        where server.Member.Id == _self.Id || _self.Raft.Configuration.Contains(server.Member.Id)
        select server.Member.Meta;

    /// <summary>The human-readable name of a server: its node name, or its id if the name is not known.</summary>
    public string DisplayName(ServerId id)
    {
        string name = id == _self.Id ? Names.Own : Names.At(AddressOf(id));
        int dot = name.LastIndexOf('.');
        string withoutRegion = dot < 0 ? name : name[..dot];
        return name.Length == 0 ? id.ToString() : withoutRegion;
    }

    /// <summary>Whether this server has not heard from a leader for the failure timeout.</summary>
    public bool IsLeaderOverdue(MonoTime now)
    {
        RaftStatus status = _self.Raft.Status;
        return status.Leader.IsNone
            && _self.Listening.Elapsed(status.LeaderContact ?? _self.StartedAt, now) > _self.Options.FailureTimeout;
    }

    /// <summary>Adopts the latest configuration.</summary>
    public void ApplyConfiguration(MonoTime now)
    {
        Addresses.ApplyConfiguration(_self.Raft.Configuration);
        Names.Configuration = _self.Raft.Configuration;
        UpdateDisplaced(now);
    }

    /// <summary>Updates the consensus engine on whether this server may campaign from its current address.</summary>
    public void UpdateDisplaced(MonoTime now) =>
        _self.Raft.IsDisplaced = !Addresses.MayCampaign(LocalEntry, now, IsLeaderOverdue(now));

    /// <summary>Records a refused connection. If it was to the leader's address, an election can start immediately.</summary>
    public void RecordRefusedConnection(ServerAddress address, MonoTime now)
    {
        if (_self.BuiltIn is { Leader: { IsNone: false } leader } raft && AddressOf(leader) == address)
        {
            raft.ReportStopped(leader, now);
        }
    }

    /// <summary>Records the leader's address, if the message is from the leader.</summary>
    public void RecordLeaderAddress(in Envelope envelope, in RaftMessage message)
    {
        // A message of an earlier term may come from a clone of the leader. On DotNext, a clone sends heartbeats of term 0.
        bool isFromLeader = message.From == _self.Raft.Leader && message.Term >= _self.Raft.Term
            && message.Kind is RaftMessageKind.Append or RaftMessageKind.Heartbeat or RaftMessageKind.Snapshot;
        if (isFromLeader)
        {
            _lastHeardLeader = SenderOf(envelope);
        }
    }

    /// <summary>
    /// Whether an announcement comes from a configured server's effective address. Accepts a move to that address if the rules
    /// allow it.
    /// </summary>
    public bool TryAcceptAddress(in Envelope envelope, MonoTime now)
    {
        if (!_self.Raft.Configuration.TryFind(envelope.From, out ConfiguredServer server) || server.Disk != envelope.FromDisk)
        {
            return false;
        }

        if (Addresses.IsAt(server, envelope.FromAddress))
        {
            return true;
        }

        ServerAddress before = AddressOf(server);
        Member member = SenderOf(envelope)!;
        if (!Addresses.TryAcceptMove(server, member, now, IsLeaderOverdue(now), _self.Raft.SettledConfiguration))
        {
            return false;
        }

        _events.Raise(ServerEventKind.Membership, new(EventAction.Contact, EventPhase.Done, ReasonCode.NewAddress),
            $"{DisplayName(server.Id)} has moved from {before} to {envelope.FromAddress}", server.Id);
        return true;
    }

    private ServerAddress? LeaderAddressOf(ServerId id) =>
        id == _self.Raft.Leader && _lastHeardLeader?.Id == id ? _lastHeardLeader.Address : null;
}
