using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Collects the inputs of a leader's autopilot: the Raft configuration, and what the servers have announced about
/// themselves. Works with any consensus engine.
/// </summary>
/// <param name="options">The settings of this server.</param>
/// <param name="members">The servers heard from.</param>
/// <param name="detector">Decides which of them are alive.</param>
/// <param name="names">Their member names.</param>
internal sealed class AutopilotView(ServerOptions options, MemberTable members, FailureDetector detector, NodeNames names)
{
    /// <summary>
    /// The Raft protocol version that servers advertise, in HashiCorp's numbering: version 3 separates ids from addresses.
    /// </summary>
    public const int RaftProtocol = 3;

    /// <summary>Collects the current inputs of autopilot on the leader.</summary>
    /// <param name="self">The leader, which is this server.</param>
    /// <param name="configuration">The latest Raft configuration.</param>
    /// <param name="last">The last entry of the leader's log.</param>
    /// <param name="settings">The replicated autopilot settings; <see langword="null"/> if they do not exist yet.</param>
    /// <param name="now">The current monotonic time.</param>
    /// <param name="wall">The wall clock at that time.</param>
    public AutopilotInputs Gather(
        ServerId self, Configuration configuration, LogPosition last, AutopilotConfig? settings, MonoTime now, WallTime wall)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        SortedDictionary<ServerId, AutopilotServer> known = [];
        foreach (Member member in members.All)
        {
            if (member.Announcement is not null && members.FindLatest(member.Id) == member)
            {
                known[member.Id] = Describe(self, member.Id, member.Address, member, detector.IsHeard(member, now));
            }
        }

        foreach (ConfiguredServer server in configuration.Servers)
        {
            known[server.Id] = Describe(
                self,
                server.Id,
                server.Address,
                members.Find(server.Id, server.Disk, server.Address) ?? members.Find(server.Id, server.Disk),
                detector.IsAlive(server, now));
        }

        return new AutopilotInputs
        {
            Now = wall,
            FirstStateTime = wall,
            Config = settings,
            RaftServers = ServersOf(configuration),
            Upgrade = UpgradeVoters.Read(configuration.Upgrade, configuration.VoterCount),
            KnownServers = [.. known.Values],
            Leader = self,
            IsLeader = true,
            LastIndex = last.Index,
            LastTerm = last.Term,
            ReconciliationEnabled = options.ReconciliationEnabled,
        };
    }

    /// <summary>Converts the servers of a configuration to autopilot's representation.</summary>
    internal static List<RaftServer> ServersOf(Configuration configuration)
    {
        List<RaftServer> servers = [];
        foreach (ConfiguredServer server in configuration.Servers)
        {
            servers.Add(new(
                server.Id, server.Address, server.Suffrage == Suffrage.Voter ? RaftSuffrage.Voter : RaftSuffrage.NonVoter));
        }

        return servers;
    }

    private AutopilotServer Describe(ServerId self, ServerId id, ServerAddress address, Member? member, bool isAlive)
    {
        bool isSelf = id == self;
        return new AutopilotServer
        {
            Id = id,
            Name = names.At(address),
            Address = address,
            NodeStatus = isAlive ? NodeStatus.Alive : NodeStatus.Failed,
            Version = isSelf ? options.Version : member?.Announcement?.Version ?? "",
            RaftVersion = isSelf ? RaftProtocol : member?.Announcement?.RaftProtocol ?? 0,
            IsLeader = isSelf,
            NodeType = NodeType.Voter,
            Meta = isSelf ? options.Meta : member?.Announcement?.Meta ?? SortedTags.Empty,
        };
    }
}
