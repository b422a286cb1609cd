using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Scenarios;

/// <summary>
/// The settings of the <c>timing</c> line: each server's local configuration, as opposed to the replicated autopilot settings.
/// Null means the product's default.
/// </summary>
internal sealed record ScenarioTiming
{
    /// <summary>In <see cref="RetryJoin"/>: an address that never responds.</summary>
    public const string SilentAddress = "silent";

    /// <summary>In <see cref="RetryJoin"/>: the servers that are up, as cloud auto-join or DNS finds them.</summary>
    public const string AutoJoin = "auto";

    private const int MultiplierMax = 10;

    private static readonly Duration _timeMin = Duration.Milliseconds(1);
    private static readonly Duration _timeMax = Duration.Seconds(3600);

    private static readonly string[] _raftSimNames =
    [
        nameof(ElectionTimeout), nameof(HeartbeatInterval), nameof(FailureTimeout), nameof(AutopilotStateInterval),
        nameof(AutopilotReconcileInterval), nameof(PruneDelay),
    ];

    private static readonly string[] _nomadNames = ["raft_multiplier", "leave_on_terminate", "retry_join", "retry_interval"];

    /// <summary>The product's defaults.</summary>
    public static ScenarioTiming Default { get; } = new();

    /// <summary>RaftSim's <see cref="Raft.ConsensusOptions.ElectionTimeout"/>.</summary>
    public Duration? ElectionTimeout { get; init; }

    /// <summary>RaftSim's <see cref="Raft.ConsensusOptions.HeartbeatInterval"/>.</summary>
    public Duration? HeartbeatInterval { get; init; }

    /// <summary>RaftSim's <see cref="CommonServerOptions.FailureTimeout"/>.</summary>
    public Duration? FailureTimeout { get; init; }

    /// <summary>RaftSim's <see cref="CommonServerOptions.AutopilotStateInterval"/>.</summary>
    public Duration? AutopilotStateInterval { get; init; }

    /// <summary>RaftSim's <see cref="CommonServerOptions.AutopilotReconcileInterval"/>.</summary>
    public Duration? AutopilotReconcileInterval { get; init; }

    /// <summary>How long RaftSim keeps a failed server.</summary>
    public Duration? PruneDelay { get; init; }

    /// <summary>Nomad's <c>raft_multiplier</c>, which scales Raft's timeouts.</summary>
    public int? RaftMultiplier { get; init; }

    /// <summary>Nomad's <c>leave_on_terminate</c>: a server that gets SIGTERM leaves the cluster.</summary>
    public bool? LeaveOnTerminate { get; init; }

    /// <summary>
    /// Nomad's <c>retry_join</c>, as comma-separated server names. By default, the initial servers in their order.
    /// </summary>
    public string? RetryJoin { get; init; }

    /// <summary>
    /// Nomad's <c>retry_interval</c>: the backoff after an unsuccessful pass through <see cref="RetryJoin"/>.
    /// </summary>
    public Duration? RetryInterval { get; init; }

    /// <summary>Changes one setting of a product. Returns an error if it is invalid.</summary>
    public static LineError? TryRead(string setting, Product product, ref ScenarioTiming timing)
    {
        string[] parts = setting.Split('=');
        string[] names = product == Product.RaftSim ? _raftSimNames : _nomadNames;
        string? name = Array.Find(
            names, name => string.Equals(StripSeparators(name), StripSeparators(parts[0]), StringComparison.OrdinalIgnoreCase));
        if (parts.Length != 2 || name is null)
        {
            return new(
                $"'{setting}' is not a timing setting of {product.Title()}: "
                    + $"use NAME=VALUE with one of {string.Join(", ", names)}",
                setting, name is null ? names : null);
        }

        bool isFlag = bool.TryParse(parts[1], out bool flag);
        bool isFactor = int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out int factor)
            && factor is >= 1 and <= MultiplierMax;
        bool isTime = Duration.TryParse(parts[1].ToLowerInvariant(), out Duration time, out _)
            && time >= _timeMin && time <= _timeMax;
        Duration? delay = ServerTraits.ParsePruneDelay(parts[1].ToLowerInvariant());
        string timeRule = $"must be a time from {_timeMin} to 1h, such as 500ms";
        (ScenarioTiming changed, bool isValid, string rule) = name switch
        {
            nameof(ElectionTimeout) => (timing with { ElectionTimeout = time }, isTime, timeRule),
            nameof(HeartbeatInterval) => (timing with { HeartbeatInterval = time }, isTime, timeRule),
            nameof(FailureTimeout) => (timing with { FailureTimeout = time }, isTime, timeRule),
            nameof(AutopilotStateInterval) => (timing with { AutopilotStateInterval = time }, isTime, timeRule),
            nameof(AutopilotReconcileInterval) => (timing with { AutopilotReconcileInterval = time }, isTime, timeRule),
            nameof(PruneDelay) => (timing with { PruneDelay = delay }, delay is not null, ServerTraits.PruneDelayRule),
            "retry_interval" => (timing with { RetryInterval = time }, isTime, timeRule),
            "retry_join" =>
                (timing with { RetryJoin = parts[1] }, !parts[1].Split(',').Contains(""), "must list servers with commas"),
            "raft_multiplier" => (timing with { RaftMultiplier = factor }, isFactor, $"must be from 1 to {MultiplierMax}"),
            _ => (timing with { LeaveOnTerminate = flag }, isFlag, "must be true or false"),
        };
        if (isValid)
        {
            timing = changed;
        }

        return isValid ? null : new($"'{setting}': {rule}", setting);
    }

    /// <summary>Returns the options of a RaftSim server with these settings.</summary>
    public ServerOptions ApplyTo(ServerOptions options) => options with
    {
        ElectionTimeout = ElectionTimeout ?? options.ElectionTimeout,
        HeartbeatInterval = HeartbeatInterval ?? options.HeartbeatInterval,
        FailureTimeout = FailureTimeout ?? options.FailureTimeout,
        AutopilotStateInterval = AutopilotStateInterval ?? options.AutopilotStateInterval,
        AutopilotReconcileInterval = AutopilotReconcileInterval ?? options.AutopilotReconcileInterval,
    };

    /// <summary>Returns an error if a RaftSim server would reject these settings.</summary>
    public LineError? Validate()
    {
        ServerOptions defaults =
            new() { Name = "s0", Address = new("s0:1"), Peers = [new("s0", new("s0:1"))], WallClockOrigin = default };
        return ApplyTo(defaults).Problems() is [string first, ..] ? first : null;
    }

    /// <summary>Formats the specified settings of a product in scenario syntax; empty if there are none.</summary>
    public string Format(Product product)
    {
        Duration?[] times =
            [ElectionTimeout, HeartbeatInterval, FailureTimeout, AutopilotStateInterval, AutopilotReconcileInterval, PruneDelay];
        string?[] nomadValues =
        [
            RaftMultiplier?.ToString(CultureInfo.InvariantCulture), LeaveOnTerminate?.ToString().ToLowerInvariant(), RetryJoin,
            RetryInterval?.ToString(),
        ];
        IEnumerable<(string Name, string? Value)> settings = product == Product.RaftSim
            ? _raftSimNames.Zip(times.Select(static time => time?.ToString()))
            : _nomadNames.Zip(nomadValues);
        return string.Join(
            ' ', settings.Where(static one => one.Value is not null).Select(static one => $"{one.Name}={one.Value}"));
    }

    private static string StripSeparators(string name) => string.Concat(name.Where(static c => c is not ('-' or '_')));
}
