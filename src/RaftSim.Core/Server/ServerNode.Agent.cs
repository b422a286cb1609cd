using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

// Describes what this server knows about itself, the others and the configuration, with or without a leader.
public sealed partial class ServerNode
{
    private AgentReply DescribeAgent(MonoTime now)
    {
        RaftStatus status = _raft!.Status;
        SortedDictionary<ServerId, AgentMember> members = [];
        foreach (Member member in _members.All)
        {
            // A server that was wiped or has moved is listed once, as it was last heard.
            bool isLatest = _members.FindLatest(member.Id) == member && _members.FindLatest(member.Address) == member;
            if (isLatest && member.Id != Id)
            {
                members[member.Id] = Describe(status.Configuration, member, now);
            }
        }

        foreach (ConfiguredServer server in status.Configuration.Servers)
        {
            members.TryAdd(server.Id, new(server.Id, NodeNameAt(server.Address), server.Address, NodeStatus.Failed)
            {
                Region = _options.Region,
            });
        }

        members[Id] = new(Id, _names.Own, _options.Address, NodeStatus.Alive)
        {
            Region = _options.Region,
            Version = _options.Version,
            RaftProtocol = AutopilotView.RaftProtocol,
            Meta = _options.Meta,
        };
        return new AgentReply(status, [.. members.Values])
        {
            Leader = status.Leader.IsNone ? default : AddressOf(status.Leader),
            LeaderContact = status.LeaderContact is { } heard ? now - heard : null,
        };
    }

    private AgentMember Describe(Configuration configuration, Member member, MonoTime now)
    {
        NodeStatus silent = configuration.Contains(member.Id) ? NodeStatus.Failed : NodeStatus.Left;
        return new(
            member.Id, NodeNameAt(member.Address), member.Address, _detector.IsHeard(member, now) ? NodeStatus.Alive : silent)
        {
            Region = member.Announcement?.Region ?? _options.Region,
            Version = member.Announcement?.Version ?? "",
            RaftProtocol = member.Announcement?.RaftProtocol ?? 0,
            Meta = member.Announcement?.Meta ?? SortedTags.Empty,
        };
    }

    private RaftConfigurationReply DescribeConfiguration()
    {
        RaftStatus status = _raft!.Status;
        List<RaftConfigurationServer> servers = [];
        foreach (ConfiguredServer server in status.Configuration.Servers)
        {
            bool isSelf = server.Id == Id;
            int? protocol = isSelf ? AutopilotView.RaftProtocol : _members.FindLatest(server.Address)?.Announcement?.RaftProtocol;
            servers.Add(new RaftConfigurationServer(
                server.Id, NodeNameAt(server.Address), server.Address, server.Id == status.Leader, server.Suffrage,
                protocol?.ToString(CultureInfo.InvariantCulture) ?? "unknown"));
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
        return name.Length == 0 ? "(unknown)" : name;
    }

    // The human-readable name of a server: its node name, or its id if the name is not known.
    private string Display(ServerId id)
    {
        string name = id == Id ? _names.Own : _names.At(AddressOf(id));
        int dot = name.LastIndexOf('.');
        return name.Length == 0 ? id.ToString() : name[..(dot < 0 ? name.Length : dot)];
    }
}
