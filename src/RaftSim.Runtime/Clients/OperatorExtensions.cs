using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Autopilot and membership in process, through any server. While the server starts or its cluster has no leader, a call is
/// retried for 15 s. Cancellation ends the wait, but a write may still be applied.
/// </summary>
public static class OperatorExtensions
{
    private static readonly TimeSpan _retryTime = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan _retryInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Returns autopilot's configuration, with the index for <see cref="TrySetAutopilotAsync"/>.</summary>
    /// <param name="server">Any server of the cluster.</param>
    /// <param name="stale">Whether to read that server's own state, which needs no leader and may be outdated.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">The server has stopped, or no leader was found in time.</exception>
    public static Task<AutopilotConfigReply> GetAutopilotAsync(
        this IOperator server, bool stale = false, CancellationToken cancellationToken = default) =>
        SendAsync<AutopilotConfigReply>(server, new GetAutopilotConfigRequest(stale), cancellationToken);

    /// <summary>Replaces all of autopilot's configuration. To keep other settings, read it first, and use <c>with</c>.</summary>
    /// <exception cref="RaftRequestException">The write has failed, or its outcome is unknown.</exception>
    public static Task SetAutopilotAsync(
        this IOperator server, AutopilotConfig config, CancellationToken cancellationToken = default) =>
        WriteAsync(server, config, cas: null, cancellationToken);

    /// <summary>Check-and-set: replaces autopilot's configuration unless it has changed. Returns whether it did.</summary>
    /// <param name="server">Any server of the cluster.</param>
    /// <param name="config">The whole new configuration.</param>
    /// <param name="modifyIndex">The <see cref="AutopilotConfigReply.ModifyIndex"/> that was read.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">The write has failed, or its outcome is unknown.</exception>
    public static Task<bool> TrySetAutopilotAsync(
        this IOperator server, AutopilotConfig config, LogIndex modifyIndex, CancellationToken cancellationToken = default) =>
        WriteAsync(server, config, modifyIndex.Value, cancellationToken);

    /// <summary>
    /// Returns the leader's latest health report, even if the cluster is unhealthy. It is renewed every
    /// <see cref="RaftServerOptions.AutopilotStateInterval"/>, and a new leader's first one may show servers as unhealthy.
    /// </summary>
    /// <exception cref="RaftRequestException">The server has stopped, or no leader was found in time.</exception>
    public static async Task<AutopilotState> GetHealthAsync(this IOperator server, CancellationToken cancellationToken = default)
    {
        GetAutopilotHealthRequest request = new();
        return (await SendAsync<AutopilotHealthReply>(server, request, cancellationToken).ConfigureAwait(false)).State!;
    }

    /// <summary>Returns the peers: the latest Raft configuration.</summary>
    /// <inheritdoc cref="GetAutopilotAsync"/>
    public static Task<RaftConfigurationReply> GetRaftConfigurationAsync(
        this IOperator server, bool stale = false, CancellationToken cancellationToken = default) =>
        SendAsync<RaftConfigurationReply>(server, new GetRaftConfigurationRequest(stale), cancellationToken);

#pragma warning disable RS0026 // The overloads differ in a required parameter.
    /// <summary>
    /// Removes a failed server from the Raft configuration, or from <see cref="RaftConfigurationReply.Absent"/>. That needs a
    /// quorum, which two voters lose when one stops. A running server would join again: send it a <see cref="LeaveRequest"/>.
    /// </summary>
    /// <param name="server">Any other server of the cluster.</param>
    /// <param name="id">The <see cref="RaftConfigurationServer.Id"/> of the peer, which is not its name.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">No peer has that id, the removal has failed, or its outcome is unknown.</exception>
    public static Task RemovePeerAsync(this IOperator server, ServerId id, CancellationToken cancellationToken = default) =>
        SendAsync<DoneReply>(server, new RemoveServerRequest(id.ToString(), Address: null), cancellationToken);

    /// <inheritdoc cref="RemovePeerAsync(IOperator, ServerId, CancellationToken)"/>
    public static Task RemovePeerAsync(this IOperator server, string id, CancellationToken cancellationToken = default) =>
        server.RemovePeerAsync(new ServerId(id ?? throw new ArgumentNullException(nameof(id))), cancellationToken);
#pragma warning restore RS0026

    /// <summary>Sends a request until it is served or refused, or the time for retries has passed.</summary>
    internal static async Task<ServerReply> RetryAsync(
        IOperator server, ServerRequest request, TimeProvider time, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(server);
        long startedAt = time.GetTimestamp();
        while (true)
        {
            ServerReply reply = await server.RequestAsync(request, cancellationToken).ConfigureAwait(false) switch
            {
                AutopilotHealthReply { State: null } => new ErrorReply(ServerErrorKind.NotReady, "autopilot has not run yet"),
                ErrorReply { Kind: ServerErrorKind.NotFound } missing when request is GetAutopilotConfigRequest =>
                    missing with { Kind = ServerErrorKind.NotReady },
                var other => other,
            };
            if (reply is not ErrorReply error || !IsTooEarly(server, error) || time.GetElapsedTime(startedAt) >= _retryTime)
            {
                return reply;
            }

            await Task.Delay(_retryInterval, time, cancellationToken).ConfigureAwait(false);
        }
    }

    // None of these errors has had an effect. A hosted service may run before its application's server has started.
    private static bool IsTooEarly(IOperator server, ErrorReply error) =>
        error.Kind is ServerErrorKind.NoLeader or ServerErrorKind.NotReady
        || (error is { Kind: ServerErrorKind.Refused, Reason: ReasonCode.Unavailable } && MayBeStarting(server));

    private static bool MayBeStarting(IOperator server) =>
        server is ServerHost { Completion.IsCompleted: false } or LocalServer { Host: null or { Completion.IsCompleted: false } };

    private static async Task<bool> WriteAsync(
        IOperator server, AutopilotConfig config, ulong? cas, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(config);
        SetAutopilotConfigRequest request = new(config, cas);
        return (await SendAsync<SetAutopilotConfigReply>(server, request, cancellationToken).ConfigureAwait(false)).Applied;
    }

    private static async Task<T> SendAsync<T>(IOperator server, ServerRequest request, CancellationToken cancellationToken)
        where T : ServerReply =>
        RaftClient.Expect<T>(await RetryAsync(server, request, TimeProvider.System, cancellationToken).ConfigureAwait(false));
}
