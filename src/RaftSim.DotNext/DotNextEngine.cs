using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.DotNext;

/// <summary>
/// Runs servers on the Raft implementation of DotNext.Net.Cluster. There every server has a vote, so there are no
/// zones, read replicas or upgrade migration. It also has no read leases. docs/OPERATIONS.md compares the engines.
/// </summary>
public sealed class DotNextEngine : IRaftEngine
{
    private static readonly RaftServerOptions _defaults = new();

    /// <inheritdoc/>
    public string Name => "dotnext";

    /// <summary>Called with the log of a server before the server takes part; for tests.</summary>
    internal Action<GatedLog> LogOpened { get; init; } = static _ => { };

    /// <inheritdoc/>
    public IReadOnlyList<string> Problems(RaftServerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        List<string> problems = [];
        AutopilotConfig autopilot = options.InitialAutopilot ?? AutopilotConfig.Default;
        Check(options.ReadLease, nameof(options.ReadLease), "read leases");
        Check(options.ClockDriftPpmMax != _defaults.ClockDriftPpmMax, nameof(options.ClockDriftPpmMax), "read leases");
        Check(autopilot.EnableRedundancyZones, nameof(autopilot.EnableRedundancyZones), "redundancy zones");
        Check(autopilot.EnableCustomUpgrades, nameof(autopilot.EnableCustomUpgrades), "upgrade migration");
        Check(options.Meta.ContainsKey(ServerTraits.NonVoterTag), $"Meta:{ServerTraits.NonVoterTag}", "read replicas");
        Check(options.Meta.ContainsKey(ServerTraits.ZoneTag), $"Meta:{ServerTraits.ZoneTag}", "redundancy zones");
        Check(options.Meta.ContainsKey(ServerTraits.VersionTag), $"Meta:{ServerTraits.VersionTag}", "upgrade migration");
        return problems;

        void Check(bool isSet, string setting, string feature)
        {
            if (isSet)
            {
                problems.Add($"{setting}: the engine {Name} does not support {feature}");
            }
        }
    }

    /// <inheritdoc/>
    public IOpenEngine Open(EngineServices services) => new OpenDotNextEngine(services, this);
}

/// <summary>The engine of one server.</summary>
internal sealed class OpenDotNextEngine(EngineServices services, DotNextEngine engine) : IOpenEngine
{
    private DotNextConsensus? _consensus;

    /// <inheritdoc/>
    public bool HasNonVoters => false;

    /// <inheritdoc/>
    public IConsensus Start(ConsensusStart start) => _consensus = new DotNextConsensus(start, services, engine);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _consensus?.DisposeAsync() ?? ValueTask.CompletedTask;
}
