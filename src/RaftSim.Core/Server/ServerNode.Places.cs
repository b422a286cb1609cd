using RaftSim.Raft;

namespace RaftSim.Server;

// Handles servers that return at new addresses, and copies of data folders that run beside their originals. See
// docs/decisions/0008-one-identity-one-place.md.
public sealed partial class ServerNode
{
    private MemberPlaces? _places;
    private MonoTime _startedAt;
    private MonoTime _leadsSince;

    // The leader at the address where it was last heard, whatever the configuration says.
    private Member? _leaderPlace;

    // This server's entry in the configuration, or the default value if it has no entry. A removed server keeps its previous
    // entry until it knows that the removal is committed, because the others may need it to elect a leader (§4.2.2).
    private ConfiguredServer OwnEntry =>
        _raft!.Configuration.TryFind(Id, out ConfiguredServer own) || _raft.SettledConfiguration.TryFind(Id, out own)
            ? own
            : default;

    // Returns the sender's configured address if the message spells it differently, which is not another place. Otherwise none.
    private ServerAddress OtherSpellingOf(in Envelope envelope) =>
        _raft!.Configuration.TryFind(envelope.From, out ConfiguredServer server)
        && server.Address != envelope.FromAddress && server.Address.IsSameAs(envelope.FromAddress) ? server.Address : default;

    // Replies count only from the place of the server. So do requests for votes, unless the candidate was added again after
    // the configuration that this server knows. Messages of a leader always count, because it was elected by these rules.
    private bool IsFromItsPlace(in Envelope envelope, in RaftMessage message)
    {
        bool isVote = message.Kind is RaftMessageKind.PreVote or RaftMessageKind.Vote;
        if (!isVote && !IsAnswer(envelope.Message))
        {
            return true;
        }

        if (!_raft!.Configuration.TryFind(message.From, out ConfiguredServer server))
        {
            // For a candidate that is not in its place, only the list shows whether it has moved or is a copy.
            return !isVote || message.AddedAt > LogIndex.Zero || _places!.IsListed(envelope.FromAddress);
        }

        // If a server's disk was wiped after the server was added, its answers must not count as those of its former self.
        return server.Disk == envelope.FromDisk
            ? _places!.IsAt(server, envelope.FromAddress) || (isVote && message.AddedAt > server.AddedAt)
            : isVote;
    }

    private void NoteLeaderPlace(in Envelope envelope, in RaftMessage message)
    {
        bool isFromLeader = message.From == _raft!.Leader
            && message.Kind is RaftMessageKind.Append or RaftMessageKind.Heartbeat or RaftMessageKind.Snapshot;
        if (isFromLeader)
        {
            _leaderPlace = _members.Find(envelope.From, envelope.FromDisk, envelope.FromAddress);
        }
    }

    private Member? FindLeader(ServerId id) => _leaderPlace?.Id == id ? _leaderPlace : _members.FindLatest(id);

    private void FollowPlaces(MonoTime now)
    {
        _places!.Follow(_raft!.Configuration);
        _names.Configuration = _raft.Configuration;
        JudgeOwnPlace(now);
    }

    private void JudgeOwnPlace(MonoTime now) => _raft!.IsDisplaced = !_places!.MayCampaign(OwnEntry, now, IsLongLeaderless(now));

    private bool IsLongLeaderless(MonoTime now)
    {
        RaftStatus status = _raft!.Status;
        return status.Leader.IsNone && now - (status.LeaderContact ?? _startedAt) > _options.FailureTimeout;
    }

    // Whether a configured server counts from the address of the announcement, either already or from now on.
    private bool IsInPlace(in Envelope envelope, MonoTime now)
    {
        if (!_raft!.Configuration.TryFind(envelope.From, out ConfiguredServer server) || server.Disk != envelope.FromDisk)
        {
            return false;
        }

        if (_places!.IsAt(server, envelope.FromAddress))
        {
            return true;
        }

        ServerAddress before = _places.AddressOf(server);
        Member member = _members.Find(envelope.From, envelope.FromDisk, envelope.FromAddress)!;
        if (!_places.Announced(server, member, now, IsLongLeaderless(now), _raft.SettledConfiguration))
        {
            return false;
        }

        Raise(ServerEventKind.Membership, new(EventAction.Contact, EventPhase.Done, ReasonCode.NewAddress),
            $"{Display(server.Id)} has moved from {before} to {envelope.FromAddress}", server.Id);
        return true;
    }

    // Corrects the configuration for all moved servers at once. If only the first one were corrected, the others would
    // no longer be a majority that has moved. The last one has the failure timeout to arrive.
    private bool CorrectAddresses(MonoTime now)
    {
        if (!_isReady || (_places!.IsAtOwnAddress && !_places.HasMoves))
        {
            return false;
        }

        IReadOnlyList<ServerMove> moves = _places.Corrections(now, now - _leadsSince >= _options.FailureTimeout);
        return moves.Count > 0 && (RemoveDispossessed(moves, now) || TryChange(
            new ConfigurationChange(ConfigurationChangeKind.Readdress, Id) { Moves = moves },
            default, now, new(EventAction.ChangeConfiguration, EventPhase.Issued, ReasonCode.NewAddress),
            $"new addresses: {string.Join(", ", moves.Select(move => $"{Display(move.Server)} at {move.Address}"))}"));
    }

    // Removes a server that has not come back if its address now belongs to another one. It would otherwise keep the
    // new addresses of all others out of the configuration. When it returns, it is added again.
    private bool RemoveDispossessed(IReadOnlyList<ServerMove> moves, MonoTime now)
    {
        foreach (ConfiguredServer server in _raft!.Configuration.Servers)
        {
            ServerMove there = moves.FirstOrDefault(move => move.Address.IsSameAs(server.Address));
            if (!there.Server.IsNone && !_detector.IsAlive(server, now) && moves.All(move => move.Server != server.Id))
            {
                return TryChange(
                    new ConfigurationChange(ConfigurationChangeKind.Remove, server.Id) { MayReturn = true }, server.Id, now,
                    new(EventAction.ReplaceServer, EventPhase.Issued, ReasonCode.SameAddress),
                    $"{server.Id} is removed: {there.Server} has moved to its address, {server.Address}");
            }
        }

        return false;
    }

    // Handles a message from another process with this server's id and data folder.
    private void MeetTwin(in Envelope envelope, MonoTime now)
    {
        if (envelope.FromDisk != Disk || envelope.FromAddress.IsSameAs(_options.Address)
            || envelope.Message.Kind != ServerMessageKind.Announcement)
        {
            HearItself(envelope);
            return;
        }

        // The process with the newer configuration entry knows better which of the two counts.
        Announcement announcement = (Announcement)envelope.Message.Body!;
        ConfiguredServer own = OwnEntry;
        MeetTwinAt(envelope.FromAddress, _places!.AddressLeft(own).IsNone && announcement.AddedAt <= own.AddedAt, now);
        if (announcement.WantsAnswer)
        {
            Announce(envelope.FromAddress, wantsAnswer: false);
        }
    }

    private void MeetTwinAt(ServerAddress address, bool isFirst, MonoTime now)
    {
        _places!.MeetTwin(_members.Heard(Id, Disk, address, now));
        JudgeOwnPlace(now);
        ReportCopy(Id, isFirst ? _options.Address : address, isFirst ? address : _options.Address);
    }

    private void ReportCopy(ServerId id, ServerAddress first, ServerAddress second) =>
        RefuseOnce(EventAction.AddServer, ReasonCode.CopiedFolder,
            $"server {id} runs at two addresses, {first} and {second}, with copies of one data folder: "
            + $"the one at {second} is rejected. Stop it, or start it with an empty folder", id);
}
