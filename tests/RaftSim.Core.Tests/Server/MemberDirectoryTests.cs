using RaftSim.Raft;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests which process stands for a configured server. Its announcement decides which commands may be used.</summary>
public sealed class MemberDirectoryTests
{
    [Theory]
    [InlineData(0, 1, "other")]
    [InlineData(1, 2, "s2")]
    [InlineData(1, 60, "other")]
    public void Another_process_stands_for_a_server_unless_both_run(int originalUntil, int otherUntil, string name)
    {
        PartsRig rig = new(nonVoters: [2]);
        ConfiguredServer server = rig.Self.Raft.Configuration.Servers[1];
        rig.Hear(PartsRig.From(2, PartsRig.Cluster));

        for (int second = 1; second <= otherUntil; second++)
        {
            rig.Now += Duration.Seconds(1);
            rig.Hear(PartsRig.From(2, PartsRig.Cluster, address: "a9", name: "other"));
            if (second <= originalUntil)
            {
                rig.Hear(PartsRig.From(2, PartsRig.Cluster));
            }
        }

        Assert.Equal((name, $"{name}.global"), (rig.Members.Find(server)?.Announcement?.Name, rig.Members.NameOf(server)));
    }
}
