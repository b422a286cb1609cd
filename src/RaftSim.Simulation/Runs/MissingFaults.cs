using RaftSim.Autopilot;
using static RaftSim.Simulation.FaultKind;

namespace RaftSim.Simulation;

/// <summary>Describes the requested faults that never occurred, with what each one needs.</summary>
internal static class MissingFaults
{
    public const string Name = "never-struck";

    /// <summary>Names the first thing that a world lacks for each fault.</summary>
    public static string Describe(IEnumerable<FaultKind> kinds, SimWorld world) => Describe(
        kinds, $"within {world.Runner.Length}", kind => NeedsOf(kind).First(need => !need.IsMetBy(world)).Text);

    /// <summary>Names all that each fault needs, because the worlds of a campaign differ.</summary>
    public static string DescribeCampaign(IEnumerable<FaultKind> kinds) => Describe(
        kinds, "in any world", static kind => string.Join(", and then ", NeedsOf(kind).Select(static need => need.Text)));

    private static string Describe(IEnumerable<FaultKind> kinds, string where, Func<FaultKind, string> needs) => string.Join(
        "; ",
        kinds.Select(kind => $"{FaultCounts.NameOf(kind)} was requested, but never occurred {where}: it needs {needs(kind)}"));

    private static IEnumerable<Need> NeedsOf(FaultKind kind) =>
        new[] { OptionFor(kind), ServersFor(kind), new("more time, or fewer other faults", static _ => false) }.OfType<Need>();

    private static Need? OptionFor(FaultKind kind) => kind switch
    {
        Drift => new("SimOptions.DriftPpmMax", static world => world.Options.DriftPpmMax > 0),
        Skew => new("SimOptions.WallSkewMax", static world => world.Options.WallSkewMax > Duration.Zero),
        ZoneLoss => new("a zone, from --zones or WithRedundancyZone", static world => ZonesOf(world).Any(zone => zone is not "")),
        ZoneCut => new("two zones, from --zones or WithRedundancyZone", static world => ZonesOf(world).Skip(1).Any()),
        UpgradeTransfer => new(
            "an upgrade migration: the fault upgrade, or SimOptions.Newcomers with WithUpgradeVersion and EnableCustomUpgrades, "
                + "and no DisableUpgradeMigration",
            CanMigrate),
        SettingsRace => new(
            "a run longer than FailureTimeout",
            static world => world.Runner.Length > world.Parts.Servers[0].Options.FailureTimeout),
        FaultKind.Recovery => new("the default SimOptions.StateMachine", static world => !world.Parts.HasUserMachine),
        _ => null,
    };

    private static Need? ServersFor(FaultKind kind) => kind switch
    {
        Wipe or BitRot or LyingSync or MisdirectedWrite => Voters(3),
        Remove or Churn or Leave or ForceLeave => Voters(2),
        Bridge or SettingsRace => Servers(3),
        Drop or Duplicate or Reorder or Delay or LateCopy or CorruptFrame or Partition or OneWay or Isolate or CutLink
            or FlappingLink or SlowLink or Bandwidth or ConnectionReset or Deaf or Mute or Congestion or BulkStall or BurstLoss
            or LateNews or Relay or CopiedDisk or TightSpot or UpgradeTransfer => Servers(2),
        _ => null,
    };

    private static Need Servers(int count) => new($"at least {count} servers", world => world.ServerCount >= count);

    // The fault budget counts only the voters that zones and upgrades are certain to leave.
    private static Need Voters(int count) => new(
        $"at least {count} servers (and as many zones and newcomers, if there are any)",
        world => Math.Min(world.ServerCount, world.Parts.Membership.MinVoters) >= count);

    private static bool CanMigrate(SimWorld world)
    {
        AutopilotConfig config = world.Parts.Delays.Autopilot;
        IEnumerable<string> versions = world.Parts.Servers.Select(server => ServerTraits.VersionTextOf(
            new() { Id = default, Version = server.Options.Version, Meta = server.Options.Meta }, config));
        bool hasTwoVersions = world.Runner.Plan.Includes(Upgrade) || versions.Distinct(StringComparer.Ordinal).Count() > 1;
        return hasTwoVersions && !config.DisableUpgradeMigration;
    }

    private static IEnumerable<string> ZonesOf(SimWorld world) =>
        Enumerable.Range(0, world.ServerCount).Select(world.Parts.Membership.ZoneTagOf).Distinct(StringComparer.Ordinal);

    private sealed record Need(string Text, Func<SimWorld, bool> IsMetBy);
}
