using System.Globalization;
using RaftSim.Raft;

namespace RaftSim.Server;

// Describes what this server knows about itself, the others and the configuration, with or without a leader.
public sealed partial class ServerNode
{
    private AgentReply DescribeAgent(MonoTime now)
    {
        RaftStatus status = _raft!.Status;
        return new AgentReply(status, MemberView.WithoutReplaced(ListMembers(status, now)))
        {
            Leader = status.Leader.IsNone ? default : AddressOf(status.Leader),
            LeaderContact = status.LeaderContact is { } heard ? now - heard : null,
            RecoveredThrough = _recoveredThrough,
        };
    }

    private MemberView.Sighting[] ListMembers(RaftStatus status, MonoTime now) =>
        _memberView.List(status, _leadsSince, _recoveredThrough, now);

    private RaftConfigurationReply DescribeConfiguration()
    {
        RaftStatus status = _raft!.Status;
        List<RaftConfigurationServer> servers = [];
        foreach (ConfiguredServer server in status.Configuration.Servers)
        {
            int protocol = server.Id == Id
                ? AutopilotView.RaftProtocol
                : _members.FindLatest(server.Address)?.Announcement?.RaftProtocol
                    ?? _roster.Find(server.Id)?.Member.RaftProtocol ?? 0;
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
        string name = _names.At(address);
        return name.Length == 0 ? MemberView.Unknown : name;
    }

    // The human-readable name of a server: its node name, or its id if the name is not known.
    private string Display(ServerId id)
    {
        string name = id == Id ? _names.Own : _names.At(AddressOf(id));
        int dot = name.LastIndexOf('.');
        return name.Length == 0 ? id.ToString() : name[..(dot < 0 ? name.Length : dot)];
    }
}
