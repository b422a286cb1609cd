using System.Collections.ObjectModel;
using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// The topology of a swarm world. Servers are numbered in this order: the initial servers, which form the cluster; read replicas
/// that exist from the start; and joining servers with a newer version, the last of which may be replicas. A plain shape has only
/// initial servers, without tags.
/// </summary>
internal sealed record ClusterShape
{
    private const int ShapedPerMille = 600;
    private const int InitialMin = 3;
    private const int InitialMax = 5;

    private static readonly FaultKind[] _shapeFaults = [FaultKind.ZoneLoss, FaultKind.ZoneCut, FaultKind.UpgradeTransfer];

    // A cluster with two voters cannot survive the loss of a disk.
    private static readonly FaultKind[] _diskLossFaults =
        [FaultKind.Wipe, FaultKind.LyingSync, FaultKind.MisdirectedWrite, FaultKind.BitRot];

    // A naive version comparison finds each pair misordered or equal.
    private static (string, string)[] TagPairs => [("1.0.9", "1.1"), ("9", "10"), ("1.9.1", "1.10.0"), ("2", "2.0.1")];

    // Invalid tags: the build version is used instead, although they look newer. An empty string means that the tag is missing.
    private static string[] BadTags => ["", "v3", "3.0.0.1", "3.x", "3.0-rc", "3."];

    private static (string, string)[] BuildPairs =>
    [
        ("0.1.0", "0.2.0"), ("0.9.0+z", "0.10.0+a"), ("0.2.0-rc.1", "0.2.0"), ("0.2.0-beta.2", "0.2.0-beta.10"),
        ("0.2.0-9", "0.2.0-1a"), ("0.2.0-alpha", "0.2.0-alpha.1"), ("0.2.0-alpha.2", "0.2.0-beta.1"),
    ];

    private ClusterShape(int initialSize) => InitialSize = initialSize;

    /// <summary>The number of servers that form the cluster and may vote.</summary>
    public int InitialSize { get; private init; }

    /// <summary>The number of read replicas that exist from the start.</summary>
    public int Replicas { get; private init; }

    /// <summary>The number of servers that join later, including replicas.</summary>
    public int JoiningServers { get; private init; }

    /// <summary>Whether joining servers send a join request. Otherwise the others get a longer list of initial peers.</summary>
    public bool JoinsByRequest { get; private init; }

    /// <summary>The number of joining servers that are replicas.</summary>
    public int NewReplicas { get; private init; }

    /// <summary>The number of zones; 0 for none.</summary>
    public int Zones { get; private init; }

    /// <summary>The number of additional zones that only joining servers have.</summary>
    public int NewZones { get; private init; }

    /// <summary>Whether joining servers fill the zones from the last to the first, so that new zones come first.</summary>
    public bool IsReversed { get; private init; }

    /// <summary>
    /// The server stabilization time in health check intervals, with autopilot reconciling after every second check; 0 for the
    /// default times. With the defaults, a run ends before an upgrade gets far, and a server is always stable after one round.
    /// </summary>
    public int StableChecks { get; private init; }

    /// <summary>
    /// How many entries a healthy server may lag; 0 for the default. With a low limit, servers are often exactly at it, and every
    /// short outage makes one unhealthy.
    /// </summary>
    public ulong TrailingLogs { get; private init; }

    /// <summary>Whether the first initial server and the first joining server have no zone although others have one.</summary>
    public bool HasZoneless { get; private init; }

    /// <summary>Whether tags of the servers decide which version is newer, instead of the build versions.</summary>
    public bool HasCustomUpgrades { get; private init; }

    /// <summary>The version tags of the older servers and of the joining servers.</summary>
    public (string Older, string Newer) Tags { get; private init; }

    /// <summary>An older and a newer build version.</summary>
    public (string Older, string Newer) Builds { get; private init; }

    /// <summary>The final number of servers.</summary>
    public int Servers => InitialSize + Replicas + JoiningServers;

    /// <summary>Whether there are no zones, replicas or joining servers.</summary>
    public bool IsPlain => Zones == 0 && Replicas == 0 && JoiningServers == 0;

    /// <summary>Returns the shape of the world of a seed.</summary>
    /// <param name="seed">The seed.</param>
    /// <param name="servers">The required number of servers; <see langword="null"/> lets the seed choose.</param>
    /// <param name="zones">
    /// The required number of zones; 0 for a plain shape; <see langword="null"/> lets the seed choose.
    /// </param>
    /// <param name="plan">
    /// The planned faults. Faults that were requested by name get a shape in which they can be injected.
    /// </param>
    /// <param name="isPlain">Whether the shape must be plain.</param>
    public static ClusterShape Of(ulong seed, int? servers, int? zones, FaultPlan plan, bool isPlain)
    {
        ClusterShape plain = new(servers ?? SwarmWorlds.DefaultSizeOf(seed, plan));
        Draw draw = Draw.Of(seed, RandomStream.ClusterShape);
        bool isRequested = zones > 0 || NeedsShape(plan);
        bool isShaped = isRequested || draw.PerMille(ShapeKey.IsShaped, ShapedPerMille);
        if (isPlain || zones == 0 || !isShaped)
        {
            return plain;
        }

        bool losesDisks = !plan.IsSwarm && _diskLossFaults.Any(plan.Includes);
        int drawnZones = ZonesOf(draw, isRequested);
        if (drawnZones == 2 && losesDisks)
        {
            drawnZones = 3;
        }

        ClusterShape drawn = Make(draw, zones ?? drawnZones, NeedsShape(plan), losesDisks);
        if (servers is not int count || count == drawn.Servers)
        {
            return drawn;
        }

        // The number of servers is as requested. If zones, or faults that need a shape, were requested, too, the drawn
        // shape is adapted to that number; otherwise the world is plain.
        int initialSize = count - drawn.Replicas - drawn.JoiningServers;
        bool fits = initialSize >= Math.Max(drawn.Zones, 1);
        ClusterShape adapted = fits
            ? drawn with { InitialSize = initialSize }
            : drawn with { InitialSize = count, Replicas = 0, JoiningServers = 0, NewReplicas = 0 };
        return isRequested ? adapted : plain;
    }

    /// <summary>Returns the options with which a server of this shape starts.</summary>
    public ServerOptions ApplyTo(int server, ServerOptions options)
    {
        if (IsPlain)
        {
            return options;
        }

        bool isNew = server >= InitialSize + Replicas;
        bool isReplica = server >= Servers - NewReplicas || (server >= InitialSize && !isNew);
        SortedDictionary<string, string> tags = new(StringComparer.Ordinal);
        if (ZoneOf(server) is { Length: > 0 } zone)
        {
            tags[ServerTraits.ZoneTag] = zone;
        }

        if (isReplica)
        {
            tags[ServerTraits.NonVoterTag] = "1";
        }

        string version = isNew ? Tags.Newer : Tags.Older;
        if (HasCustomUpgrades && version.Length > 0)
        {
            tags[ServerTraits.VersionTag] = version;
        }

        // If the tags determine the version order, the build versions are in the opposite order.
        bool hasNewerBuild = HasCustomUpgrades ? !isNew : isNew;
        string build = hasNewerBuild ? Builds.Newer : Builds.Older;
        Duration check = options.AutopilotStateInterval;
        return options with
        {
            AutopilotReconcileInterval = StableChecks > 0 ? check * 2 : options.AutopilotReconcileInterval,
            Meta = new ReadOnlyDictionary<string, string>(tags),
            Version = JoiningServers == 0 ? options.Version : build,
            InitialAutopilot = options.InitialAutopilot with
            {
                EnableRedundancyZones = Zones > 0,
                EnableCustomUpgrades = HasCustomUpgrades,
                MaxTrailingLogs = TrailingLogs > 0 ? TrailingLogs : options.InitialAutopilot.MaxTrailingLogs,
                ServerStabilizationTime =
                    StableChecks > 0 ? check * StableChecks : options.InitialAutopilot.ServerStabilizationTime,
            },
        };
    }

    /// <summary>Returns whether the plan names faults that cannot be injected in a plain world.</summary>
    private static bool NeedsShape(FaultPlan plan) => !plan.IsSwarm && _shapeFaults.Any(plan.Includes);

    private static int ZonesOf(Draw draw, bool isRequested) => draw.Below(ShapeKey.Zones, 8) switch
    {
        < 3 when !isRequested => 0,
        0 or 3 => 2,
        7 => 4,
        _ => 3,
    };

    private static ClusterShape Make(Draw draw, int zones, bool needsShape, bool losesDisks)
    {
        int initialStandbysMax = Math.Clamp(InitialMax - zones, 0, 2 * zones);
        int initialSize = zones == 0
            ? InitialMin + (draw.Below(ShapeKey.InitialSize, 4) / 3)
            : Math.Max(InitialMin, zones + draw.Below(ShapeKey.InitialSize, initialStandbysMax + 1));
        int replicas = draw.PerMille(ShapeKey.HasReplica, 300) ? 1 : 0;
        bool hasZoneless = zones > 0 && draw.PerMille(ShapeKey.HasZoneless, 125);
        bool hasJoining = needsShape || draw.PerMille(ShapeKey.HasJoining, 750) || (zones == 0 && replicas == 0);

        // The joining servers are just enough to take over, or one too few, or include standbys, or grow the cluster to the next
        // odd size.
        int zoneVoters = hasZoneless ? zones + 1 : zones;
        int minJoining = zones == 0 ? initialSize : zoneVoters;
        (int standbys, int growth) = draw.Below(ShapeKey.ExtraJoining, 8) switch
        {
            0 => (losesDisks ? 0 : -1, 0),
            1 => (0, 0),
            2 or 3 => (Math.Max(0, initialSize - minJoining), 0),
            _ => (0, minJoining == 3 ? 2 : 1),
        };
        int newReplicas = hasJoining && replicas > 0 && draw.PerMille(ShapeKey.HasNewReplica, 500) ? 1 : 0;
        return new(initialSize)
        {
            Zones = zones,
            Replicas = replicas,
            JoiningServers = hasJoining ? minJoining + standbys + growth + newReplicas : 0,
            NewZones = hasJoining && zones > 0 ? growth : 0,
            IsReversed = draw.PerMille(ShapeKey.IsReversed, 300),
            StableChecks = draw.Below(ShapeKey.StableChecks, 8) switch { 0 => 0, 1 => 1, 2 => 2, _ => 5 },
            TrailingLogs = draw.PerMille(ShapeKey.LimitsTrailingLogs, 500) ? 1 + draw.Below(ShapeKey.TrailingLogs, 3UL) : 0,
            Tags = hasJoining && draw.PerMille(ShapeKey.HasBadTag, 300)
                ? (BadTags[draw.Below(ShapeKey.Tags, BadTags.Length)], "2")
                : TagPairs[draw.Below(ShapeKey.Tags, TagPairs.Length)],
            Builds = BuildPairs[draw.Below(ShapeKey.Builds, BuildPairs.Length)],
            NewReplicas = newReplicas,
            HasZoneless = hasZoneless,
            HasCustomUpgrades = draw.PerMille(ShapeKey.HasCustomUpgrades, 400),
            JoinsByRequest = draw.PerMille(ShapeKey.JoinsByRequest, 500),
        };
    }

    private string ZoneOf(int server)
    {
        bool isNew = server >= InitialSize + Replicas;
        int position = isNew ? server - InitialSize - Replicas : server;
        if (HasZoneless)
        {
            position--;
        }

        if (Zones == 0 || position < 0)
        {
            return "";
        }

        int zones = isNew ? Zones + NewZones : Zones;
        int zone = isNew && IsReversed ? zones - 1 - (position % zones) : position % zones;
        return string.Create(CultureInfo.InvariantCulture, $"z{zone}");
    }

    // Draw keys for the shape of a world.
    private static class ShapeKey
    {
        public const ushort IsShaped = 1;
        public const ushort Zones = 2;
        public const ushort InitialSize = 3;
        public const ushort HasReplica = 4;
        public const ushort HasJoining = 6;
        public const ushort ExtraJoining = 7;
        public const ushort HasNewReplica = 8;
        public const ushort HasZoneless = 9;
        public const ushort HasCustomUpgrades = 10;
        public const ushort JoinsByRequest = 11;
        public const ushort IsReversed = 12;
        public const ushort StableChecks = 13;
        public const ushort Tags = 14;
        public const ushort Builds = 15;
        public const ushort LimitsTrailingLogs = 16;
        public const ushort TrailingLogs = 17;
        public const ushort HasBadTag = 18;
    }
}
