using System.Runtime.CompilerServices;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// Autopilot and membership in a world, as on real servers. A call advances virtual time until it has its reply. It goes through
/// the server with the number <c>via</c>, or else to the leader. Without a leader it is retried for 15 s, or 15 election timeouts
/// if that is longer, but a write of unknown outcome is never repeated. A call that fails throws
/// <see cref="InvalidOperationException"/> with the seed, the time and the server's reason.
/// </summary>
public static class SimOperatorExtensions
{
    /// <summary>Returns autopilot's configuration, with the index for <see cref="TrySetAutopilot"/>.</summary>
    /// <param name="world">The world.</param>
    /// <param name="stale">Whether to read that server's own state, which needs no leader and may be outdated.</param>
    /// <param name="via">The server to ask. Default: the leader.</param>
    /// <exception cref="InvalidOperationException">That server is down, or no leader was found in time.</exception>
    public static AutopilotConfigReply GetAutopilot(this SimWorld world, bool stale = false, int? via = null) =>
        ClientOf(world, via).Send<AutopilotConfigReply>(new GetAutopilotConfigRequest(stale));

    /// <summary>Replaces all of autopilot's configuration. To keep other settings, read it first, and use <c>with</c>.</summary>
    /// <exception cref="InvalidOperationException">The write has failed, or its outcome is unknown.</exception>
    public static void SetAutopilot(this SimWorld world, AutopilotConfig config, int? via = null) =>
        Write(world, config, cas: null, via);

    /// <summary>Check-and-set: replaces autopilot's configuration unless it has changed. Returns whether it did.</summary>
    /// <exception cref="InvalidOperationException">The write has failed, or its outcome is unknown.</exception>
    public static bool TrySetAutopilot(this SimWorld world, AutopilotConfig config, LogIndex modifyIndex, int? via = null) =>
        Write(world, config, modifyIndex.Value, via);

    /// <summary>
    /// Returns the leader's latest health report, even if the cluster is unhealthy. It is renewed every 2 s by default, so it may
    /// predate the last fault. <c>health.FindByName("s2")</c> finds server 2 in it.
    /// </summary>
    /// <exception cref="InvalidOperationException">That server is down, or no leader was found in time.</exception>
    public static AutopilotState GetHealth(this SimWorld world, int? via = null) =>
        ClientOf(world, via).Send<AutopilotHealthReply>(new GetAutopilotHealthRequest()).State!;

    /// <summary>
    /// Runs the world, also through elections, and returns the first health report that began after this call and meets a
    /// condition. It must also hold if the servers that have not responded since the call count as unhealthy. If no round has
    /// begun by the limit, the condition alone decides. If a fault takes time to show, as a slow disk does, first wait for
    /// its effect.
    /// </summary>
    /// <param name="world">The world.</param>
    /// <param name="condition">What the report must show. <c>health.FindByName("s2")</c> finds server 2.</param>
    /// <param name="limit">How long to wait, in virtual time. Default: 2 minutes.</param>
    /// <param name="via">The server to ask. Default: the leader.</param>
    /// <param name="conditionText">Supplied by the compiler.</param>
    /// <exception cref="TimeoutException">It has the condition, the last report, its age and autopilot's explanation.</exception>
    /// <exception cref="InvalidOperationException">That server is down.</exception>
    public static AutopilotState WaitForHealth(
        this SimWorld world, Func<AutopilotState, bool> condition, Duration? limit = null, int? via = null,
        [CallerArgumentExpression(nameof(condition))] string conditionText = "") =>
        ClientOf(world, via).Wait(new(condition, conditionText, limit));

    /// <summary>Returns the peers: the latest Raft configuration.</summary>
    /// <inheritdoc cref="GetAutopilot"/>
    public static RaftConfigurationReply GetRaftConfiguration(this SimWorld world, bool stale = false, int? via = null) =>
        ClientOf(world, via).Send<RaftConfigurationReply>(new GetRaftConfigurationRequest(stale));

#pragma warning disable RS0026 // The overloads differ in a required parameter.
    /// <summary>
    /// Removes a failed server from the Raft configuration, by its number or its id, which is not its name. That needs a quorum,
    /// which two voters lose when one stops. The server stays out until it gets a <see cref="JoinRequest"/>, or is wiped.
    /// </summary>
    /// <exception cref="InvalidOperationException">It is no peer, the removal has failed, or its outcome is unknown.</exception>
    public static void RemovePeer(this SimWorld world, ServerId id, int? via = null) =>
        ClientOf(world, via).Send<DoneReply>(new RemoveServerRequest(id.ToString(), Address: null));

    /// <inheritdoc cref="RemovePeer(SimWorld, ServerId, int?)"/>
    /// <remarks>A number stands for the server's id if the configuration has that, and otherwise for its address.</remarks>
    public static void RemovePeer(this SimWorld world, int server, int? via = null)
    {
        SimOperatorClient client = ClientOf(world, via);
        (string? id, string? address) = world.Parts.Addresses.Identify(world.Parts.ServerOf(server));
        client.Send<DoneReply>(new RemoveServerRequest(id, address));
    }
#pragma warning restore RS0026

    private static bool Write(SimWorld world, AutopilotConfig config, ulong? cas, int? via)
    {
        ArgumentNullException.ThrowIfNull(config);
        return ClientOf(world, via).Send<SetAutopilotConfigReply>(new SetAutopilotConfigRequest(config, cas)).Applied;
    }

    private static SimOperatorClient ClientOf(SimWorld world, int? via) =>
        new(world?.Parts ?? throw new ArgumentNullException(nameof(world)), via);
}
