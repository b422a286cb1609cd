using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Determines each configured server's effective address: the only address from which its votes and responses are accepted. Of
/// several processes with clones of one data directory, only one may participate. The effective address is the configured one,
/// unless the initial peer list shows that the server no longer runs there. For the rules and why they are safe, see
/// docs/internals/decisions/0008-one-identity-one-place.md.
/// </summary>
/// <param name="options">The settings of this server: its address and the initial peers.</param>
/// <param name="members">The servers heard from.</param>
/// <param name="self">This server.</param>
internal sealed class MemberAddresses(ServerOptions options, MemberTable members, ServerId self)
{
    private readonly SortedDictionary<ServerId, Move> _moves = [];
    private readonly InitialPeerAddresses _initialPeers = new(options.Peers);
    private Configuration _configuration = Configuration.Empty;

    /// <summary>
    /// Whether this server runs at the address in its latest configuration, or is not in that configuration.
    /// </summary>
    public bool IsAtConfiguredAddress { get; private set; } = true;

    /// <summary>Whether any server's effective address differs from its configured one.</summary>
    public bool HasMoves => _moves.Count > 0;

    /// <summary>
    /// Another process with this server's id and data directory; <see langword="null"/> if none was heard from.
    /// </summary>
    public Member? Clone { get; private set; }

    /// <summary>Applies a new latest configuration, and discards the moves of servers whose entry it changes.</summary>
    public void ApplyConfiguration(Configuration configuration)
    {
        _configuration = configuration;
        foreach ((ServerId id, Move move) in _moves.ToArray())
        {
            if (!configuration.TryFind(id, out ConfiguredServer server) || server.AddedAt != move.AddedAt)
            {
                _moves.Remove(id);
            }
        }

        IsAtConfiguredAddress =
            !configuration.TryFind(self, out ConfiguredServer localEntry) || PreviousAddress(localEntry).IsNone;
    }

    /// <summary>Returns this server's configured address if it now runs at a different one; otherwise none.</summary>
    public ServerAddress PreviousAddress(in ConfiguredServer localEntry) =>
        localEntry.Id.IsNone || localEntry.Address.IsSameAs(options.Address) ? default : localEntry.Address;

    /// <summary>Records another process that announces itself with this server's id and data directory.</summary>
    public void RecordClone(Member clone) => Clone = clone;

    /// <summary>
    /// Whether this server may take part in elections at its current address. If its entry in the configuration,
    /// <paramref name="localEntry"/>, has another one, the server must have moved.
    /// </summary>
    public bool MayCampaign(in ConfiguredServer localEntry, MonoTime now, bool isLeaderless)
    {
        if (PreviousAddress(localEntry).IsNone)
        {
            return true;
        }

        bool hasClone = Clone is { } clone && IsRecent(clone, now);
        return !hasClone && HasMoved(localEntry, options.Address, now) && MayMove(now, isLeaderless);
    }

    /// <summary>
    /// Handles a configured server's announcement from an address other than its effective one. Returns whether that address is
    /// now its effective address.
    /// </summary>
    /// <param name="server">The server.</param>
    /// <param name="member">The process that announces itself.</param>
    /// <param name="now">The current time.</param>
    /// <param name="isLeaderless">Whether there has been no leader for the failure timeout.</param>
    /// <param name="stable">
    /// The latest configuration that other servers can be assumed to have: the previous one, while the current one may be
    /// uncommitted.
    /// </param>
    public bool TryAcceptMove(
        in ConfiguredServer server, Member member, MonoTime now, bool isLeaderless, Configuration? stable = null)
    {
        if (_moves.TryGetValue(server.Id, out Move? existing) && (existing.Member == member || IsRecent(existing.Member, now)))
        {
            return existing.Member == member;
        }

        // A server whose log has its entry from the stable configuration, or a newer one, is the one that was at the old address.
        // Otherwise it may be an outdated clone.
        LogIndex oldest =
            stable is not null && stable.TryFind(server.Id, out ConfiguredServer before) && before.Disk == server.Disk
                ? before.AddedAt
                : server.AddedAt;
        if (member.Announcement is not { } announcement || announcement.AddedAt < oldest || !IsInitialPeer(member.Address))
        {
            return false;
        }

        // The server's log may have an address for it that this server has not seen. It must then have left that address, too.
        bool isKnown = announcement.AddedAt == server.AddedAt || announcement.AddedAt == oldest;
        ServerAddress reportedAddress = isKnown ? default : announcement.ConfiguredAddress;
        if (!reportedAddress.IsNone && !HasLeft(server with { Address = reportedAddress }, member, now))
        {
            return false;
        }

        // Servers that had swapped addresses may have moved back before the configuration was updated.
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

    /// <summary>Whether the given address is a configured server's effective address.</summary>
    public bool IsAt(in ConfiguredServer server, ServerAddress address) => AddressOf(server) == address;

    /// <summary>The effective address of a configured server.</summary>
    public ServerAddress AddressOf(in ConfiguredServer server) =>
        _moves.Count > 0 && _moves.TryGetValue(server.Id, out Move? move) ? move.Member.Address : server.Address;

    /// <summary>
    /// Returns the new addresses of the servers that have moved, including this one, for a configuration change. Returns nothing
    /// while another moved server may still appear, unless <paramref name="isComplete"/> is true.
    /// </summary>
    public IReadOnlyList<ServerMove> AddressUpdates(MonoTime now, bool isComplete)
    {
        List<ServerMove> updates = [];
        foreach (ConfiguredServer server in _configuration.Servers)
        {
            ServerAddress address = server.Id == self ? options.Address : AddressOf(server);
            if (!address.IsSameAs(server.Address))
            {
                updates.Add(new ServerMove(server.Id, address));
            }
            else if (!isComplete && IsVacated(server, now))
            {
                return [];
            }
        }

        return updates;
    }

    // The operator's peer list is newer than the configuration. However, a list that lacks a server may itself be out of date. So
    // the servers at their configured addresses take precedence as long as they are a majority that has a leader.
    private bool MayMove(MonoTime now, bool isLeaderless)
    {
        int unmoved = 0;
        foreach (ConfiguredServer server in _configuration.Servers)
        {
            if (server.Suffrage == Suffrage.Voter && !IsVacated(server, now))
            {
                unmoved++;
            }
        }

        return isLeaderless || unmoved < _configuration.Quorum;
    }

    private bool HasLeft(in ConfiguredServer server, Member member, MonoTime now) => HasMoved(server, member.Address, now)
        && (members.Find(server.Id, server.Disk, server.Address) is not { } occupant || !IsRecent(occupant, now));

    private bool HasMoved(in ConfiguredServer server, ServerAddress address, MonoTime now) =>
        IsVacated(server, now) || IsRelocatedInPeerList(server, address);

    // Whether the server no longer runs at its configured address: the address is not in the peer list, or another server is
    // there. That other server need not be in the configuration.
    private bool IsVacated(in ConfiguredServer server, MonoTime now)
    {
        if (!IsInitialPeer(server.Address))
        {
            // The peer list may predate a join request. It is then too short to contain all servers.
            return server.JoinedAs.Length == 0 || options.Peers.Count >= _configuration.Servers.Length;
        }

        if (options.Address.IsSameAs(server.Address))
        {
            return server.Id != self;
        }

        // This contact permits a move, so it ages in real time.
        return members.FindLatest(server.Address) is { } occupant && occupant.Id != server.Id
            && now - occupant.HeardAt <= options.FailureTimeout;
    }

    // Whether the peer list lacks the configured address of a server that joined by request, and has that server's name at the
    // new one. The list is then newer than the join request, even if it is too short for all servers because one of them was
    // replaced.
    private bool IsRelocatedInPeerList(in ConfiguredServer server, ServerAddress address)
    {
        foreach (ListedPeer peer in options.Peers)
        {
            if (peer.Name.Length > 0 && peer.Address.IsSameAs(address)
                && string.Equals($"{peer.Name}.{options.Region}", server.JoinedAs, StringComparison.Ordinal))
            {
                return !IsInitialPeer(server.Address);
            }
        }

        return false;
    }

    /// <summary>Whether the address is in this server's initial peer list.</summary>
    public bool IsInitialPeer(ServerAddress address) => _initialPeers.Contains(address);

    private bool IsRecent(Member member, MonoTime now) =>
        members.Listening.Elapsed(member.HeardAt, now) <= options.FailureTimeout;

    // A server at its new address, and the configuration entry for which the move is valid.
    private sealed record Move(Member Member, LogIndex AddedAt);
}
