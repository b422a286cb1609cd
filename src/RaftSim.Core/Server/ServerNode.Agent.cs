using System.Globalization;
using RaftSim.Raft;

namespace RaftSim.Server;

// Describes what this server knows about itself, the others and the configuration, with or without a leader.
public sealed partial class ServerNode
{
    private AgentReply DescribeAgent(MonoTime now)
    {
        RaftStatus status = _self.Raft.Status;
        return new AgentReply(status, MemberView.WithoutReplaced(ListMembers(status, now)))
        {
            Leader = status.Leader.IsNone ? default : _members.AddressOf(status.Leader),
            LeaderContact = status.LeaderContact is { } heard ? now - heard : null,
            RecoveredThrough = _self.RecoveredThrough,
        };
    }

    private MemberView.Sighting[] ListMembers(RaftStatus status, MonoTime now) =>
        _members.View.List(status, _members.LeadsSince, _self.RecoveredThrough, now);

    private RaftConfigurationReply DescribeConfiguration()
    {
        RaftStatus status = _self.Raft.Status;
        List<RaftConfigurationServer> servers = [];
        foreach (ConfiguredServer server in status.Configuration.Servers)
        {
            int protocol = server.Id == _self.Id
                ? AutopilotView.RaftProtocol
                : _members.Table.FindLatest(server.Address)?.Announcement?.RaftProtocol
                    ?? _members.Roster.Find(server.Id)?.Member.RaftProtocol ?? 0;
            servers.Add(new RaftConfigurationServer(
                server.Id, NodeNameAt(server.Address), server.Address, server.Id == status.Leader, server.Suffrage,
                protocol > 0 ? protocol.ToString(CultureInfo.InvariantCulture) : "unknown"));
        }

        return new RaftConfigurationReply(status.ConfigurationIndex, servers)
        {
            Commit = status.Commit,
            Absent =
            [
                .. status.Configuration.Absent.Select(server => new RaftConfigurationServer(
                    server.Id, server.JoinedAs.Length > 0 ? server.JoinedAs : NodeNameAt(server.Address), server.Address,
                    IsLeader: false, Suffrage.NonVoter, "unknown")),
            ],
        };
    }

    private string NodeNameAt(ServerAddress address)
    {
        string name = _members.Names.At(address);
        return name.Length == 0 ? MemberView.Unknown : name;
    }
}
