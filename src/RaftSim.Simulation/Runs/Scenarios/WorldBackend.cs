using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Scenarios;

/// <summary>Runs a scenario on RaftSim's own servers in a simulated world.</summary>
/// <param name="world">The world.</param>
/// <param name="scenario">The scenario.</param>
internal sealed class WorldBackend(SimWorld world, SimScenario scenario) : SimBackend(scenario)
{
    /// <summary>The world, for the lines that only RaftSim's servers support.</summary>
    public SimWorld World => world;

    public override Duration Now => world.Now;

    public override int ServerCount => world.ServerCount;

    public override int? Leader => world.Leader;

    public override Configuration? RaftConfig => Leader is int leader ? world.Status(leader).Configuration : null;

    public override bool IsConfigCommitted =>
        Leader is int leader && world.Status(leader).ConfigurationIndex <= world.Status(leader).Commit;

    public override AutopilotState? Health => Leader is int leader ? world.Parts.Node(leader).AutopilotState : null;

    public override Duration HealthInterval => world.Parts.Servers[0].Options.AutopilotStateInterval;

    public override Duration ElectionTimeout => world.Parts.Servers[0].Options.ElectionTimeout;

    public override Configuration StoredConfig =>
        Enumerable.Range(0, ServerCount).Select(world.Status).MaxBy(static status => status.ConfigurationIndex).Configuration;

    public override LogIndex Committed => world.Committed;

    public override ServerId IdOf(int server) => world.Status(server).Self;

    public override ServerAddress AddressOf(int server) => world.Parts.AddressOf(server);

    public override (string? Id, string? Address) Identify(int server) =>
        world.Parts.Addresses.HasMoved ? world.Parts.Addresses.Identify(world.Parts.At(server)) : base.Identify(server);

    // A server that only waits for its last write serves nothing more.
    public override bool IsUp(int server) => world.Parts.ServerOf(server).Node is { IsRecordingStop: false };

    public override bool IsPresent(int server) => world.Parts.IsPresent(server);

    public override bool IsPaused(int server) => world.Parts.At(server).PausedUntil > world.Parts.Timeline.Now;

    public override bool Reaches(int from, int to) => !world.Network.IsBlocked(from, to);

    public override bool IsListedAsFailed(int server) =>
        Health?.Find(IdOf(server)) is { Server.NodeStatus: NodeStatus.Failed or NodeStatus.Left };

    public override bool IsWiped(int server, in ConfiguredServer entry) => world.Parts.DiskOf(server) != entry.Disk;

    // Only a pause or a stalled disk sets DisturbedAt to a time in the future.
    public override ServerFault DiskFaultOf(int server) => world.Parts.At(server) switch
    {
        { DisturbedAt: long until } when until > world.Parts.Timeline.Now => ServerFault.StalledDisk,
        { Disk.IsFull: true } => ServerFault.FullDisk,
        { DiskSlowdown: > 1 } => ServerFault.SlowDisk,
        _ => ServerFault.None,
    };

    public override void EnterDescribedState() => new WorldWarmUp(this).ResumeAutopilot();

    // The trace and the record end where the scenario does.
    public override void RunFor(Duration span)
    {
        if (world.Record is { } record)
        {
            record.Result ??= world.Result;
        }

        world.Trace = null;
        world.Record = null;
        world.RunFor(span);
    }

    public override void Schedule(Duration span, Action action) => world.Runner.Schedule(span, action);

    public override void Log(WorldEvent raised) => world.Parts.Log(raised);

    public override void Crash(int server, SimDiskCrash loss) => world.Crash(server, loss);

    public override void Kill(int server) => world.Kill(server);

    public override void Shutdown(int server) => world.Shutdown(server);

    public override void Restart(int server) => Start(server, world.Restart);

    public override void Upgrade(int server, string version, Duration down) =>
        world.Parts.Versions.UpgradeInPlace(server, version, down + Scenario.StartDelay);

    public override void Wipe(int server) => world.Wipe(server);

    public override void Pause(int server, Duration span) => world.Pause(server, span);

    public override void Add(int server) => Start(server, world.Parts.Membership.AddServer);

    public override void Isolate(int server) => world.Isolate(server);

    public override void Partition(int[] side) => world.Partition(side);

    public override void Block(int from, int to) => world.Block(from, to);

    public override void CutLink(int one, int other) => world.CutLink(one, other);

    public override void HealLink(int one, int other) => world.MendLink(one, other);

    public override void Delay(int one, int other, Duration oneWay) => world.Parts.Links.DelayLink(one, other, oneWay);

    public override void Heal() => world.Heal();

    public override void Request(int server, ServerRequest request) => world.Request(server, request);

    private void Start(int server, Action<int> start)
    {
        bool isSlow = Scenario.StartDelay > Duration.Zero && !IsUp(server);
        start(server);
        if (isSlow)
        {
            Pause(server, Scenario.StartDelay);
        }
    }
}
