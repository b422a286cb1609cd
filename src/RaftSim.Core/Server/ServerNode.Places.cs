using RaftSim.Raft;

namespace RaftSim.Server;

// Handles servers that return at new addresses, and copies of data folders that run beside their originals. See
// docs/decisions/0008-one-identity-one-place.md.
public sealed partial class ServerNode
{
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
}
