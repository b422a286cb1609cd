using RaftSim.Autopilot;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the checker of what autopilot reports about zones and upgrades, by changing the state of a real one.</summary>
public sealed class PolicyReportTests
{
    // Goal: the state of a finished upgrade in two zones passes, and each wrong value in it is detected.
    [Fact]
    public void Each_wrong_value_of_a_report_is_detected()
    {
        SimWorld world = new(seed: 7_300, servers: 4, new SimOptions
        {
            Configure = (server, options) =>
                Script.InZone($"z{server % 2}", options with { Version = server < 2 ? "1.9" : "1.10" }),
        });
        Assert.True(world.RunUntil(() => Shown()?.Upgrade?.Status == UpgradeStatus.AwaitServerRemoval, Duration.Seconds(90)));
        (AutopilotState state, AutopilotConfig config) = (Shown()!, world.Node(world.Leader!.Value).State.Autopilot!);
        Elector[] members =
        [
            .. HealthArithmetic.InOrder(state.Servers).Select(one =>
                Elector.Of(one.Server.Id, TrueServer.Of(one.Server), config) with { Votes = Rulebook.Votes(one) }),
        ];
        Electorate view = new(members, state.Leader, config, Headcount.Unknown);
        new PolicyReport().Judge(0, state, view);

        (UpgradeInfo upgrade, RedundancyZone first) = (state.Upgrade!, state.RedundancyZones[0]);
        AutopilotState[] wrong =
        [
            state with { OptimisticFailureTolerance = state.FailureTolerance },
            state with { ReadReplicas = [state.Leader] },
            state with { RedundancyZones = [first] },
            state with { RedundancyZones = [first with { Voters = first.Servers }, state.RedundancyZones[1]] },
            state with { Servers = [.. state.Servers.Select(one => AutopilotEngine.WithType(one, NodeType.ZoneVoter))] },
            state with { Upgrade = null },
            state with { Upgrade = upgrade with { TargetVersion = "1.9" } },
            state with { Upgrade = upgrade with { Other = upgrade.Target } },
            state with { Upgrade = upgrade with { Zones = [] } },
            .. Enum.GetValues<UpgradeStatus>().Except([upgrade.Status])
                .Select(status => state with { Upgrade = upgrade with { Status = status } }),
        ];
        Assert.All(wrong, report =>
        {
            PolicyReport checker = new();
            Forge.Caught(checker, () => checker.Judge(0, report, view));
        });

        AutopilotState? Shown() => world.Leader is int leader ? world.Node(leader).AutopilotState : null;
    }
}
