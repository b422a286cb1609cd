using RaftSim.Raft;

namespace RaftSim.Server;

// Handles servers that return at new addresses, and copies of data folders that run beside their originals. See
// docs/decisions/0008-one-identity-one-place.md.
public sealed partial class ServerNode
{
    // Returns the sender's configured address if the message spells it differently, which is not another place. Otherwise none.
    private ServerAddress OtherSpellingOf(in Envelope envelope) =>
        _self.Raft.Configuration.TryFind(envelope.From, out ConfiguredServer server)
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

        if (!_self.Raft.Configuration.TryFind(message.From, out ConfiguredServer server))
        {
            // For a candidate that is not in its place, only the list shows whether it has moved or is a copy.
            return !isVote || message.AddedAt > LogIndex.Zero || _members.IsListed(envelope.FromAddress);
        }

        // If a server's disk was wiped after the server was added, its answers must not count as those of its former self.
        return server.Disk == envelope.FromDisk
            ? _members.Places.IsAt(server, envelope.FromAddress) || (isVote && message.AddedAt > server.AddedAt)
            : isVote;
    }

    // Corrects the configuration for all moved servers at once. If only the first one were corrected, the others would
    // no longer be a majority that has moved. The last one has the failure timeout to arrive.
    private bool CorrectAddresses(MonoTime now)
    {
        if (!_isReady || (_members.Places.IsAtOwnAddress && !_members.Places.HasMoves))
        {
            return false;
        }

        IReadOnlyList<ServerMove> moves = _members.Places.Corrections(now, now - _members.LeadsSince >= _options.FailureTimeout);
        return moves.Count > 0 && (RemoveDispossessed(moves, now) || TryChange(
            new ConfigurationChange(ConfigurationChangeKind.Readdress, _self.Id) { Moves = moves },
            default, now, new(EventAction.ChangeConfiguration, EventPhase.Issued, ReasonCode.NewAddress),
            $"new addresses: {string.Join(", ", moves.Select(move => $"{_members.Display(move.Server)} at {move.Address}"))}"));
    }

    // Removes a server that has not come back if its address now belongs to another one. It would otherwise keep the
    // new addresses of all others out of the configuration. When it returns, it is added again.
    private bool RemoveDispossessed(IReadOnlyList<ServerMove> moves, MonoTime now)
    {
        foreach (ConfiguredServer server in _self.Raft.Configuration.Servers)
        {
            ServerMove there = moves.FirstOrDefault(move => move.Address.IsSameAs(server.Address));
            if (!there.Server.IsNone && !_members.IsAlive(server, now) && moves.All(move => move.Server != server.Id))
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
        if (envelope.FromDisk != _self.Disk || envelope.FromAddress.IsSameAs(_options.Address)
            || envelope.Message.Kind != ServerMessageKind.Announcement)
        {
            HearItself(envelope);
            return;
        }

        // The process with the newer configuration entry knows better which of the two counts.
        Announcement announcement = (Announcement)envelope.Message.Body!;
        ConfiguredServer own = _members.OwnEntry;
        MeetTwinAt(envelope.FromAddress, _members.Places.AddressLeft(own).IsNone && announcement.AddedAt <= own.AddedAt, now);
        if (announcement.WantsAnswer)
        {
            Announce(envelope.FromAddress, wantsAnswer: false);
        }
    }

    private void MeetTwinAt(ServerAddress address, bool isFirst, MonoTime now)
    {
        _members.Places.MeetTwin(_members.Table.Heard(_self.Id, _self.Disk, address, now));
        _members.JudgeOwnPlace(now);
        ReportCopy(_self.Id, isFirst ? _options.Address : address, isFirst ? address : _options.Address);
    }

    private void ReportCopy(ServerId id, ServerAddress first, ServerAddress second) =>
        _events.RefuseOnce(EventAction.AddServer, ReasonCode.CopiedFolder,
            $"server {id} runs at two addresses, {first} and {second}, with copies of one data folder: "
            + $"the one at {second} is rejected. Stop it, or start it with an empty folder", id);
}
