using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// How much longer each stage of a recovery may take under the world's current settings than under the defaults. A stage gets
/// only the excess of the settings that it depends on, times how often it may have to wait for each.
/// </summary>
internal sealed class RecoveryDelays(IReadOnlyWorld world)
{
    /// <summary>The length of an election: votes may split ten times, and each attempt takes up to two timeouts.</summary>
    public const int ElectionTimeouts = 20;

    // A server is probed before it is admitted, and a health report needs the stats of an earlier check.
    private const int Exchanges = 3;

    // An upgrade promotes, demotes, transfers leadership and demotes again, and a new leader starts its rounds anew.
    private const int Rounds = 8;

    // Nothing waits for a setting above this, which is taken to mean "never".
    private static readonly Duration _settingMax = Duration.Seconds(3_600);

    private readonly ServerOptions _defaults = Processes.DefaultOptions(0, []);

    /// <summary>The newest configuration that a running server has applied.</summary>
    public AutopilotConfig Autopilot =>
        world.Servers.Where(static server => server.IsUp).Select(static server => server.Node!.State)
            .MaxBy(static state => state.ModifyIndex)?.Autopilot ?? world.Servers[0].Options.InitialAutopilot;

    public Duration Election => (Excess(static one => one.ElectionTimeout) * ElectionTimeouts)
        + Announcements + Excess(static one => one.FormationDelay);

    public Duration Reply => Excess(static one => one.RpcHoldTimeout) + Excess(static one => one.RequestTimeout);

    /// <summary>A server with a new disk or address is admitted only when its predecessor has failed.</summary>
    public Duration Admission => Election + Excess(static one => one.FailureTimeout);

    public Duration HealthReport => Announcements + (Excess(static one => one.AutopilotStateInterval) * Exchanges);

    /// <summary>How long divergence may go unreported. An idle server samples only for every fifth health report.</summary>
    public Duration DivergenceReport => Duration.Seconds(60) + (HealthReport * 10);

    public Duration Stabilization =>
        Excess(Autopilot.ServerStabilizationTime, AutopilotConfig.Default.ServerStabilizationTime);

    public Duration Promotion =>
        Admission + Stabilization + ((Excess(static one => one.AutopilotReconcileInterval) + HealthReport) * Rounds);

    /// <summary>Why no election may succeed on the world's network. A pre-vote and a vote take a round trip each.</summary>
    public string? ElectionObstacle
    {
        get
        {
            LinkOptions[] networks = [world.Network.Options, world.Options.Network];
            Duration roundTrip = networks.Max(static network => network.DelayMin + network.DelayMean) * 2;
            return Array.Exists(world.Servers, server => server.Options.ElectionTimeout < roundTrip * 2)
                ? $"ElectionTimeout is below two round trips of {roundTrip.Rounded()}"
                : null;
        }
    }

    /// <summary>The setting with which a server never counts as failed; <see langword="null"/> if there is none.</summary>
    public string? AdmissionObstacle =>
        IfEndless(nameof(ServerOptions.FailureTimeout), Longest(static one => one.FailureTimeout));

    /// <summary>The setting with which a health report is never renewed.</summary>
    public string? HealthReportObstacle =>
        IfEndless(nameof(ServerOptions.AutopilotStateInterval), Longest(static one => one.AutopilotStateInterval));

    /// <summary>The setting with which autopilot may never promote or demote a server.</summary>
    public string? PromotionObstacle
    {
        get
        {
            if (Array.Exists(world.Servers, static server => !server.Options.ReconciliationEnabled))
            {
                return "ReconciliationEnabled is false";
            }

            if (Autopilot.LastContactThreshold <= Longest(static one => one.HeartbeatInterval))
            {
                return $"LastContactThreshold {Autopilot.LastContactThreshold} is not above HeartbeatInterval";
            }

            Duration round = Longest(static one => one.AutopilotReconcileInterval);
            return HealthReportObstacle ?? IfEndless(nameof(ServerOptions.AutopilotReconcileInterval), round)
                ?? IfEndless(nameof(AutopilotConfig.ServerStabilizationTime), Autopilot.ServerStabilizationTime);
        }
    }

    private Duration Announcements => Excess(static one => one.AnnounceInterval) * Exchanges;

    public static bool IsEndless(Duration value) => value > _settingMax;

    private static string? IfEndless(string name, Duration value) => IsEndless(value) ? $"{name} is {value}" : null;

    private static Duration Excess(Duration value, Duration usual) =>
        value > usual && !IsEndless(value) ? value - usual : Duration.Zero;

    private Duration Excess(Func<ServerOptions, Duration> setting) =>
        world.Servers.Max(server => Excess(setting(server.Options), setting(_defaults)));

    private Duration Longest(Func<ServerOptions, Duration> setting) => world.Servers.Max(server => setting(server.Options));
}
