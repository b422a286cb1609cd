using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Decides from which address each server of the Raft configuration counts. Of several processes with copies of one
/// data folder, only one may take part. The address is the configured one, unless the list of servers shows that
/// nothing runs there any more. For the rules and why they are safe, see docs/decisions/0008-one-identity-one-place.md.
/// </summary>
/// <param name="options">The settings of this server: its address and the listed servers.</param>
/// <param name="members">The servers heard from.</param>
/// <param name="self">This server.</param>
internal sealed class MemberPlaces(ServerOptions options, MemberTable members, ServerId self)
{
    private readonly SortedDictionary<ServerId, Move> _moves = [];
    private readonly ListedAddresses _listed = new(options.Peers);
    private Configuration _configuration = Configuration.Empty;

    /// <summary>
    /// Whether this server runs at the address in its latest configuration, or is not in that configuration.
    /// </summary>
    public bool IsAtOwnAddress { get; private set; } = true;

    /// <summary>Whether any server counts from an address other than its configured one.</summary>
    public bool HasMoves => _moves.Count > 0;

    /// <summary>Another process with this server's id and data folder; <see langword="null"/> if none was heard from.</summary>
    public Member? Twin { get; private set; }

    /// <summary>Adopts a new latest configuration, and forgets the moves of servers that it changes.</summary>
    public void Follow(Configuration configuration)
    {
        _configuration = configuration;
        foreach ((ServerId id, Move move) in _moves.ToArray())
        {
            if (!configuration.TryFind(id, out ConfiguredServer server) || server.AddedAt != move.AddedAt)
            {
                _moves.Remove(id);
            }
        }

        IsAtOwnAddress = !configuration.TryFind(self, out ConfiguredServer own) || AddressLeft(own).IsNone;
    }

    /// <summary>Returns the address in this server's entry if it runs at another one; otherwise none.</summary>
    public ServerAddress AddressLeft(in ConfiguredServer own) =>
        own.Id.IsNone || own.Address.IsSameAs(options.Address) ? default : own.Address;

    /// <summary>Records another process that announces itself with this server's id and data folder.</summary>
    public void MeetTwin(Member twin) => Twin = twin;

    /// <summary>
    /// Whether this server may take part in elections at its current address. If its entry in the configuration,
    /// <paramref name="own"/>, has another one, the server must have moved.
    /// </summary>
    public bool MayCampaign(in ConfiguredServer own, MonoTime now, bool isLeaderless)
    {
        if (AddressLeft(own).IsNone)
        {
            return true;
        }

        bool hasTwin = Twin is { } twin && IsRecent(twin, now);
        return !hasTwin && HasMoved(own, options.Address, now) && MayMove(now, isLeaderless);
    }

    /// <summary>
    /// Handles the announcement of a configured server from an address where it does not count yet. Returns whether
    /// the server counts from there.
    /// </summary>
    /// <param name="server">The server.</param>
    /// <param name="member">The process that announces itself.</param>
    /// <param name="now">The time.</param>
    /// <param name="isLeaderless">Whether there has been no leader for the failure timeout.</param>
    /// <param name="settled">
    /// The latest configuration that other servers must know: the previous one, as long as the current one may not be committed.
    /// </param>
    public bool Announced(
        in ConfiguredServer server, Member member, MonoTime now, bool isLeaderless, Configuration? settled = null)
    {
        if (_moves.TryGetValue(server.Id, out Move? known) && (known.Member == member || IsRecent(known.Member, now)))
        {
            return known.Member == member;
        }

        // A server whose log has the settled entry for it, or a newer one, is the one that was at the old address. Otherwise it
        // may be an older copy.
        LogIndex oldest = settled is not null && settled.TryFind(server.Id, out ConfiguredServer before)
            && before.Disk == server.Disk ? before.AddedAt : server.AddedAt;
        if (member.Announcement is not { } announcement || announcement.AddedAt < oldest || !IsListed(member.Address))
        {
            return false;
        }

        // The server may know an address of its own that this server does not know. It must then have left that one, too.
        bool isKnown = announcement.AddedAt == server.AddedAt || announcement.AddedAt == oldest;
        ServerAddress later = isKnown ? default : announcement.ConfiguredAddress;
        if (!later.IsNone && !HasLeft(server with { Address = later }, member, now))
        {
            return false;
        }

        // Servers that had taken each other's addresses may have returned before the configuration had the new ones.
        if (member.Address.IsSameAs(server.Address))
        {
            return _moves.Remove(server.Id);
        }

        if (!MayMove(now, isLeaderless) || !HasLeft(server, member, now))
        {
            return false;
        }

        _moves[server.Id] = new Move(member, server.AddedAt);
        return true;
    }

    /// <summary>Whether messages of a configured server count if they come from the given address.</summary>
    public bool IsAt(in ConfiguredServer server, ServerAddress address) => AddressOf(server) == address;

    /// <summary>The address from which a configured server counts.</summary>
    public ServerAddress AddressOf(in ConfiguredServer server) =>
        _moves.Count > 0 && _moves.TryGetValue(server.Id, out Move? move) ? move.Member.Address : server.Address;

    /// <summary>
    /// Returns the new addresses of the servers that have moved, including this one, for the configuration. Returns
    /// nothing while another server that has moved may still be on its way, unless <paramref name="isComplete"/> is true.
    /// </summary>
    public IReadOnlyList<ServerMove> Corrections(MonoTime now, bool isComplete)
    {
        List<ServerMove> corrections = [];
        foreach (ConfiguredServer server in _configuration.Servers)
        {
            ServerAddress address = server.Id == self ? options.Address : AddressOf(server);
            if (!address.IsSameAs(server.Address))
            {
                corrections.Add(new ServerMove(server.Id, address));
            }
            else if (!isComplete && IsVacated(server, now))
            {
                return [];
            }
        }

        return corrections;
    }

    // The operator's list is newer than the configuration. However, if it lacks a server, the list may also be out of
    // date. So the servers at their configured addresses take precedence as long as they are a majority that has a leader.
    private bool MayMove(MonoTime now, bool isLeaderless)
    {
        int inPlace = 0;
        foreach (ConfiguredServer server in _configuration.Servers)
        {
            inPlace += server.Suffrage == Suffrage.Voter && !IsVacated(server, now) ? 1 : 0;
        }

        return isLeaderless || inPlace < _configuration.Quorum;
    }

    private bool HasLeft(in ConfiguredServer server, Member member, MonoTime now) => HasMoved(server, member.Address, now)
        && (members.Find(server.Id, server.Disk, server.Address) is not { } there || !IsRecent(there, now));

    private bool HasMoved(in ConfiguredServer server, ServerAddress address, MonoTime now) =>
        IsVacated(server, now) || IsListedAs(server, address);

    // Whether nothing runs any more at the server's configured address: the address is not listed, or another server is
    // there. That other server may not be in a configuration yet, or no longer.
    private bool IsVacated(in ConfiguredServer server, MonoTime now)
    {
        if (!IsListed(server.Address))
        {
            // The list may be older than a request to join. It is then too short to contain all servers.
            return server.JoinedAs.Length == 0 || options.Peers.Count >= _configuration.Servers.Length;
        }

        if (options.Address.IsSameAs(server.Address))
        {
            return server.Id != self;
        }

        return members.FindLatest(server.Address) is { } there && there.Id != server.Id && IsRecent(there, now);
    }

    // Whether the list lacks the configured address of a server that joined by request, and has the server's name at the new one.
    // Then the list is newer than that request, even if it is too short for all servers, because one of them was replaced.
    private bool IsListedAs(in ConfiguredServer server, ServerAddress address)
    {
        foreach (ListedPeer peer in options.Peers)
        {
            if (peer.Name.Length > 0 && peer.Address.IsSameAs(address)
                && string.Equals($"{peer.Name}.{options.Region}", server.JoinedAs, StringComparison.Ordinal))
            {
                return !IsListed(server.Address);
            }
        }

        return false;
    }

    /// <summary>Whether the list that this server was started with contains the address.</summary>
    public bool IsListed(ServerAddress address) => _listed.Contains(address);

    private bool IsRecent(Member member, MonoTime now) => now - member.HeardAt <= options.FailureTimeout;

    // Where a server was found, and the configuration entry for which this is valid.
    private sealed record Move(Member Member, LogIndex AddedAt);
}
