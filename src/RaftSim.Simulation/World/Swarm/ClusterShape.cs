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
    private const int FoundersMin = 3;
    private const int FoundersMax = 5;

    private static readonly FaultKind[] _named = [FaultKind.ZoneLoss, FaultKind.ZoneCut, FaultKind.UpgradeTransfer];

    // A cluster with two voters survives none of these.
    private static readonly FaultKind[] _losing =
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

    private ClusterShape(int founders) => Founders = founders;

    /// <summary>The number of servers that form the cluster and may vote.</summary>
    public int Founders { get; private init; }

    /// <summary>The number of read replicas that exist from the start.</summary>
    public int Replicas { get; private init; }

    /// <summary>The number of servers that join later, including replicas.</summary>
    public int Newcomers { get; private init; }

    /// <summary>Whether joining servers send a join request. Otherwise the others get a longer list of initial peers.</summary>
    public bool NewcomersJoin { get; private init; }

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
    public bool HasLoner { get; private init; }

    /// <summary>Whether tags of the servers decide which version is newer, instead of the build versions.</summary>
    public bool IsCustom { get; private init; }

    /// <summary>The version tags of the older servers and of the joining servers.</summary>
    public (string Older, string Newer) Tags { get; private init; }

    /// <summary>An older and a newer build version.</summary>
    public (string Older, string Newer) Builds { get; private init; }

    /// <summary>The final number of servers.</summary>
    public int Servers => Founders + Replicas + Newcomers;

    /// <summary>Whether there are no zones, replicas or joining servers.</summary>
    public bool IsPlain => Zones == 0 && Replicas == 0 && Newcomers == 0;

    /// <summary>Returns the shape of the world of a seed.</summary>
    /// <param name="seed">The seed.</param>
    /// <param name="servers">The required number of servers; <see langword="null"/> lets the seed choose.</param>
    /// <param name="zones">
    /// The required number of zones; 0 for a plain shape; <see langword="null"/> lets the seed choose.
    /// </param>
    /// <param name="plan">
    /// The planned faults. Faults that were requested by name get a shape in which they can be injected.
    /// </param>
    /// <param name="isCalm">Whether the shape must be plain.</param>
    public static ClusterShape Of(ulong seed, int? servers, int? zones, FaultPlan plan, bool isCalm)
    {
        ClusterShape plain = new(servers ?? SwarmWorlds.UsualSizeOf(seed, plan));
        Draw draw = Draw.Of(seed, Concern.Shape);
        bool isAsked = zones > 0 || IsNamed(plan);
        if (isCalm || zones == 0 || !(isAsked || draw.PerMille(ShapeKey.IsShaped, ShapedPerMille)))
        {
            return plain;
        }

        bool losesDisks = !plan.IsSwarm && _losing.Any(plan.Includes);
        int usual = ZonesOf(draw, isAsked);
        usual = usual == 2 && losesDisks ? 3 : usual;
        ClusterShape drawn = Make(draw, zones ?? usual, IsNamed(plan), losesDisks);
        if (servers is not int count || count == drawn.Servers)
        {
            return drawn;
        }

        // The number of servers is as requested. If zones, or faults that need a shape, were requested, too, the drawn
        // shape is adapted to that number; otherwise the world is plain.
        int founders = count - drawn.Replicas - drawn.Newcomers;
        bool fits = founders >= Math.Max(drawn.Zones, 1);
        return isAsked
            ? drawn with
            {
                Founders = fits ? founders : count,
                Replicas = fits ? drawn.Replicas : 0,
                Newcomers = fits ? drawn.Newcomers : 0,
                NewReplicas = fits ? drawn.NewReplicas : 0,
            }
            : plain;
    }

    /// <summary>Returns the options with which a server of this shape starts.</summary>
    public ServerOptions Dress(int server, ServerOptions options)
    {
        if (IsPlain)
        {
            return options;
        }

        bool isNew = server >= Founders + Replicas;
        bool isReplica = server >= Servers - NewReplicas || (server >= Founders && !isNew);
        SortedDictionary<string, string> tags = new(StringComparer.Ordinal);
        if (ZoneOf(server) is { Length: > 0 } zone)
        {
            tags[ServerTraits.ZoneTag] = zone;
        }

        if (isReplica)
        {
            tags[ServerTraits.NonVoterTag] = "1";
        }

        if (IsCustom && (isNew ? Tags.Newer : Tags.Older) is { Length: > 0 } version)
        {
            tags[ServerTraits.VersionTag] = version;
        }

        // If the tags determine the version order, the build versions are in the opposite order.
        string build = isNew == IsCustom ? Builds.Older : Builds.Newer;
        Duration check = options.AutopilotStateInterval;
        return options with
        {
            AutopilotReconcileInterval = StableChecks > 0 ? check * 2 : options.AutopilotReconcileInterval,
            Meta = new ReadOnlyDictionary<string, string>(tags),
            Version = Newcomers == 0 ? options.Version : build,
            InitialAutopilot = options.InitialAutopilot with
            {
                EnableRedundancyZones = Zones > 0,
                EnableCustomUpgrades = IsCustom,
                MaxTrailingLogs = TrailingLogs > 0 ? TrailingLogs : options.InitialAutopilot.MaxTrailingLogs,
                ServerStabilizationTime =
                    StableChecks > 0 ? check * StableChecks : options.InitialAutopilot.ServerStabilizationTime,
            },
        };
    }

    /// <summary>Returns whether the plan names faults that cannot be injected in a plain world.</summary>
    private static bool IsNamed(FaultPlan plan) => !plan.IsSwarm && _named.Any(plan.Includes);

    private static int ZonesOf(Draw draw, bool isAsked) => draw.Below(ShapeKey.Zones, 8) switch
    {
        < 3 when !isAsked => 0,
        0 or 3 => 2,
        7 => 4,
        _ => 3,
    };

    private static ClusterShape Make(Draw draw, int zones, bool isNamed, bool losesDisks)
    {
        int founders = zones == 0
            ? FoundersMin + (draw.Below(ShapeKey.Founders, 4) / 3)
            : Math.Max(FoundersMin, zones + draw.Below(ShapeKey.Founders, Math.Clamp(FoundersMax - zones, 0, 2 * zones) + 1));
        int replicas = draw.PerMille(ShapeKey.HasReplica, 300) ? 1 : 0;
        bool hasLoner = zones > 0 && draw.PerMille(ShapeKey.HasLoner, 125);
        bool hasNewcomers = isNamed || draw.PerMille(ShapeKey.HasNewcomers, 750) || (zones == 0 && replicas == 0);

        // The joining servers are just enough to take over, or one too few, or include standbys, or grow the cluster to the next
        // odd size.
        int enough = zones == 0 ? founders : zones + (hasLoner ? 1 : 0);
        (int standbys, int growth) = draw.Below(ShapeKey.MoreNewcomers, 8) switch
        {
            0 => (losesDisks ? 0 : -1, 0),
            1 => (0, 0),
            2 or 3 => (Math.Max(0, founders - enough), 0),
            _ => (0, enough == 3 ? 2 : 1),
        };
        int newReplicas = hasNewcomers && replicas > 0 && draw.PerMille(ShapeKey.HasNewReplica, 500) ? 1 : 0;
        return new(founders)
        {
            Zones = zones,
            Replicas = replicas,
            Newcomers = hasNewcomers ? enough + standbys + growth + newReplicas : 0,
            NewZones = hasNewcomers && zones > 0 ? growth : 0,
            IsReversed = draw.PerMille(ShapeKey.IsReversed, 300),
            StableChecks = draw.Below(ShapeKey.StableChecks, 8) switch { 0 => 0, 1 => 1, 2 => 2, _ => 5 },
            TrailingLogs = draw.PerMille(ShapeKey.IsStrict, 500) ? 1 + draw.Below(ShapeKey.TrailingLogs, 3UL) : 0,
            Tags = hasNewcomers && draw.PerMille(ShapeKey.HasBadTag, 300)
                ? (BadTags[draw.Below(ShapeKey.Tags, BadTags.Length)], "2")
                : TagPairs[draw.Below(ShapeKey.Tags, TagPairs.Length)],
            Builds = BuildPairs[draw.Below(ShapeKey.Builds, BuildPairs.Length)],
            NewReplicas = newReplicas,
            HasLoner = hasLoner,
            IsCustom = draw.PerMille(ShapeKey.IsCustom, 400),
            NewcomersJoin = draw.PerMille(ShapeKey.NewcomersJoin, 500),
        };
    }

    private string ZoneOf(int server)
    {
        bool isNew = server >= Founders + Replicas;
        int place = (isNew ? server - Founders - Replicas : server) - (HasLoner ? 1 : 0);
        if (Zones == 0 || place < 0)
        {
            return "";
        }

        int zones = Zones + (isNew ? NewZones : 0);
        int zone = isNew && IsReversed ? zones - 1 - (place % zones) : place % zones;
        return string.Create(CultureInfo.InvariantCulture, $"z{zone}");
    }

    // Draw keys for the shape of a world.
    private static class ShapeKey
    {
        public const ushort IsShaped = 1;
        public const ushort Zones = 2;
        public const ushort Founders = 3;
        public const ushort HasReplica = 4;
        public const ushort HasNewcomers = 6;
        public const ushort MoreNewcomers = 7;
        public const ushort HasNewReplica = 8;
        public const ushort HasLoner = 9;
        public const ushort IsCustom = 10;
        public const ushort NewcomersJoin = 11;
        public const ushort IsReversed = 12;
        public const ushort StableChecks = 13;
        public const ushort Tags = 14;
        public const ushort Builds = 15;
        public const ushort IsStrict = 16;
        public const ushort TrailingLogs = 17;
        public const ushort HasBadTag = 18;
    }
}
