using RaftSim.Raft;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests which process stands for a configured server. Its announcement decides which commands may be used.</summary>
public sealed class MemberDirectoryTests
{
    [Theory]
    [InlineData(1, "s2")]
    [InlineData(60, "clone")]
    public void A_clone_stands_for_a_server_only_if_that_is_silent(int secondsLater, string name)
    {
        PartsRig rig = new(nonVoters: [2]);
        ConfiguredServer server = rig.Self.Raft.Configuration.Servers[1];
        rig.Hear(PartsRig.From(2, PartsRig.Cluster));

        rig.Now += Duration.Seconds(secondsLater);
        rig.Hear(PartsRig.From(2, PartsRig.Cluster, address: "a9", name: "clone"));

        Assert.Equal((name, $"{name}.global"), (rig.Members.Find(server)?.Announcement?.Name, rig.Members.NameOf(server)));
    }
}
