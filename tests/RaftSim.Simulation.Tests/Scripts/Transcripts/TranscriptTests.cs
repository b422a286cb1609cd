using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Tests all that operators are shown in the usual courses of events, and how often servers talk.</summary>
public sealed class TranscriptTests
{
    [Fact]
    public void Servers_report_each_change_once()
    {
        Transcript cluster = new(["1.0.0", "1.0.0", "1.0.0", "1.0.0"], newcomers: 1) { IsOfServers = true };
        cluster.Step("three servers start", 5);
        cluster.Step("nothing happens", 10);
        cluster.Step("a server joins", 16, static world => world.Admit());
        cluster.Step("a follower is silent for a while", 12, static world => world.Pause(1, Duration.Seconds(7)));
        cluster.Step("a follower dies", 20, static world => world.Kill(2));
        cluster.Step("it returns with another version", 6, static world =>
        {
            world.At(2).Options = world.At(2).Options with { Version = "0.9.0" };
            world.Restart(2);
        });
        cluster.Step("leadership moves", 8, static world => world.Request(0, new TransferLeadershipRequest("s1", null)));
        cluster.Step("a follower moves", 12, static world => world.Readdress(2));
        cluster.Step("most voters die", 8, static world => Array.ForEach([1, 3], world.Kill));
        cluster.Check("servers");

        string why = cluster.Ask<ErrorReply>(0, new GetAutopilotExplanationRequest()).Text;
        Assert.Equal([1, 3], Enumerable.Range(0, 4).Where(server => why.Contains($"({cluster.World.AddressOf(server)})")));
    }

    [Fact]
    public void Autopilot_explains_removals_and_promotions()
    {
        Transcript cluster = new(["1.0.0", "1.0.0", "1.0.0", "1.0.0"], static config => config with { MinQuorum = 3 });
        cluster.Step("four servers start", 15);
        cluster.Step("one dies", 20, static world => world.Kill(3));
        cluster.Step("another dies, which MinQuorum protects", 30, static world => world.Kill(2));
        cluster.Step("the first returns", 40, static world => world.Restart(3));
        cluster.Check("removals");
    }

    // The same holds for zones, standbys, substitutes and read replicas.
    [Fact]
    public void Autopilot_explains_zones()
    {
        Transcript cluster = new(
            ["1.0.0 a", "1.0.0 a", "1.0.0 b", "1.0.0 b", "1.0.0 c", "1.0.0 replica"],
            static config => config with { EnableRedundancyZones = true });
        cluster.Step("three zones and a read replica start", 35);
        cluster.Step("a voter with a standby dies", 30, static world => world.Kill(2));
        cluster.Step("a whole zone dies", 40, static world => world.Kill(4));
        cluster.Step("it returns", 40, static world => world.Restart(4));
        cluster.Check("zones");
    }

    // The same holds for servers that are alive but unhealthy, and for the settings of an upgrade with zones.
    [Fact]
    public void Autopilot_explains_obstacles()
    {
        Transcript cluster = new(
            ["1.0.0 a", "1.0.0 b", "1.0.0 c", "2.0.0 a", "2.0.0 b", "2.0.0 c"],
            static config => config with { EnableRedundancyZones = true, DisableUpgradeMigration = true }, newcomers: 3);
        cluster.Step("three zones start", 3);
        cluster.Step("newer servers join while upgrades are off", 20, static world => world.Admit());
        cluster.Step("a standby reports an old term", 10, static world => world.Network.Rewrite = static (from, sent) =>
            from == 5 && sent.Message.Body is StatsReply reply
                ? sent with { Message = ServerMessage.Of(reply with { Stats = reply.Stats with { LastTerm = new(1) } }) }
                : sent);
        cluster.Step("upgrades go by a tag that all lack", 30, static world => world.Request(0, new SetAutopilotConfigRequest(
            world.Node(0).State.Autopilot! with { DisableUpgradeMigration = false, EnableCustomUpgrades = true }, null)));
        cluster.Step("the standby recovers, and transfers fail", 55, static world =>
        {
            world.Network.Rewrite = null;
            world.Network.Rule = static (_, _, sent) =>
                sent.Message.Raft.Kind == RaftMessageKind.TimeoutNow ? Verdict.Drop : Verdict.Keep;
        });
        cluster.Check("obstacles");
    }

    // The same holds for each phase of an upgrade.
    [Fact]
    public void Autopilot_explains_an_upgrade()
    {
        Transcript cluster = new(
            ["1.0.0", "1.0.0", "1.0.0", "1.0.0 replica", "2.0.0", "2.0.0", "2.0.0", "2.0.0 replica"], newcomers: 4);
        cluster.Step("three voters and a read replica start", 25);
        cluster.Step("two newer servers join", 30, static world => Array.ForEach([4, 5], world.Parts.Membership.Admit));
        cluster.Step("the third joins", 70, static world => world.Parts.Membership.Admit(6));
        cluster.Step("a newer read replica joins", 10, static world => world.Parts.Membership.Admit(7));
        cluster.Step("the older servers are shut down", 20, static world => Array.ForEach([0, 1, 2, 3], world.Kill));
        cluster.Check("upgrade");
    }
}
