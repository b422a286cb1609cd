using System.Runtime.CompilerServices;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Autopilot and membership in process, through any server. While the server starts or its cluster has no leader, a call is
/// retried for 15 s. The last attempt runs to its end, so the call can take some seconds longer. Cancellation ends the wait,
/// but a write may still be applied.
/// </summary>
public static class OperatorExtensions
{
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
    /// <see cref="CommonServerOptions.AutopilotStateInterval"/>, and a new leader's first one may show servers as unhealthy.
    /// </summary>
    /// <exception cref="RaftRequestException">The server has stopped, or no leader was found in time.</exception>
    public static async Task<AutopilotState> GetHealthAsync(this IOperator server, CancellationToken cancellationToken = default)
    {
        GetAutopilotHealthRequest request = new();
        return (await SendAsync<AutopilotHealthReply>(server, request, cancellationToken).ConfigureAwait(false)).State!;
    }

    /// <summary>
    /// Reads health reports, also through elections, and returns the first that began after this call and meets a condition. It
    /// must also hold if the servers that have not responded since the call count as unhealthy. If no round has begun by the
    /// limit, the condition alone decides. If a fault takes time to show, as a slow disk does, first wait for its effect.
    /// </summary>
    /// <remarks>
    /// Autopilot computes a report every <see cref="CommonServerOptions.AutopilotStateInterval"/>, so the call usually takes up
    /// to one such interval, and a limit should allow for two. If a fake <see cref="IOperator"/> builds its own reports, the call
    /// returns the first one that meets the condition, however old.
    /// </remarks>
    /// <param name="server">Any server of the cluster that keeps running.</param>
    /// <param name="condition">What the report must show.</param>
    /// <param name="limit">How long to wait. Default: 2 minutes. The last requests take up to 2 s more.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <param name="conditionText">Supplied by the compiler.</param>
    /// <exception cref="TimeoutException">It has the condition, the last report, its age and autopilot's explanation.</exception>
    /// <exception cref="RaftRequestException">The server has stopped.</exception>
    public static Task<AutopilotState> WaitForHealthAsync(
        this IOperator server, Func<AutopilotState, bool> condition, Duration? limit = null,
        CancellationToken cancellationToken = default, [CallerArgumentExpression(nameof(condition))] string conditionText = "") =>
        WaitAsync(server, new(condition, conditionText, limit), IOperatorWithTime.Of(server), cancellationToken);

    /// <summary>Returns the peers: the latest Raft configuration.</summary>
    /// <inheritdoc cref="GetAutopilotAsync"/>
    public static Task<RaftConfigurationReply> GetRaftConfigurationAsync(
        this IOperator server, bool stale = false, CancellationToken cancellationToken = default) =>
        SendAsync<RaftConfigurationReply>(server, new GetRaftConfigurationRequest(stale), cancellationToken);

    /// <summary>
    /// Removes a failed server from the Raft configuration, or from <see cref="RaftConfigurationReply.Absent"/>. That needs a
    /// quorum, which two voters lose when one stops. To remove a running server, call its <see cref="LeaveAsync"/>.
    /// </summary>
    /// <param name="server">Any other server of the cluster.</param>
    /// <param name="id">The <see cref="RaftConfigurationServer.Id"/> of the peer, which is not its name.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">No peer has that id, the removal has failed, or its outcome is unknown.</exception>
    public static Task RemovePeerAsync(this IOperator server, ServerId id, CancellationToken cancellationToken = default) =>
        SendAsync<DoneReply>(server, new RemoveServerRequest(id.ToString(), Address: null), cancellationToken);

    /// <summary>Transfers the leadership to another voter, and returns the old and the new leader.</summary>
    /// <param name="server">Any server of the cluster.</param>
    /// <param name="to">The id of the new leader. Default: the voter whose log is most up to date.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">It is no voter, the transfer has failed, or its outcome is unknown.</exception>
    public static Task<TransferLeadershipReply> TransferLeadershipAsync(
        this IOperator server, ServerId? to = null, CancellationToken cancellationToken = default) =>
        SendAsync<TransferLeadershipReply>(server, new TransferLeadershipRequest(to?.ToString(), null), cancellationToken);

    /// <summary>
    /// Invites other servers into this server's cluster. If this server belongs to no cluster yet, it asks them for admission
    /// instead. Two existing clusters cannot be merged. If only some of the servers join, the reply has a warning.
    /// </summary>
    /// <param name="server">The server that invites or asks.</param>
    /// <param name="addresses">The Raft addresses of the other servers.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">No server has joined, or the outcome is unknown.</exception>
    public static async Task<JoinReply> JoinAsync(
        this IOperator server, IReadOnlyList<ServerAddress> addresses, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(addresses);
        ArgumentOutOfRangeException.ThrowIfZero(addresses.Count, nameof(addresses));
        JoinReply reply = await SendAsync<JoinReply>(server, new JoinRequest([.. addresses]), cancellationToken)
            .ConfigureAwait(false);
        return reply.Joined > 0 ? reply : throw RaftRequestException.Of(new(ServerErrorKind.Refused, reply.Error));
    }

    /// <summary>
    /// Removes this server from its cluster, and stops it. It returns only by a join request, or with an empty data directory.
    /// </summary>
    /// <exception cref="RaftRequestException">The server must stay, or the outcome is unknown.</exception>
    public static Task LeaveAsync(this IOperator server, CancellationToken cancellationToken = default) =>
        SendAsync<DoneReply>(server, new LeaveRequest(), cancellationToken);

    /// <summary>Sends a request until it is served or refused, or the time for retries has passed.</summary>
    internal static async Task<ServerReply> RetryAsync(
        IOperator server, ServerRequest request, TimeProvider time, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(server);
        long startedAt = time.GetTimestamp();
        while (true)
        {
            ServerReply reply = await AttemptAsync(server, request, cancellationToken).ConfigureAwait(false);
            bool isLate = time.GetElapsedTime(startedAt) >= OperatorRetries.Time;
            if (reply is not ErrorReply error || !IsTooEarly(server, error) || isLate)
            {
                return reply;
            }

            await Task.Delay(OperatorRetries.Interval.ToTimeSpan(), time, cancellationToken).ConfigureAwait(false);
        }
    }

    internal static async Task<AutopilotState> WaitAsync(
        IOperator server, HealthWait wait, TimeProvider time, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(server);

        // Ages are compared with the servers' clock, which a test may advance by hand.
        TimeProvider clock = ((server as LocalServer)?.Host ?? server as ServerHost)?.Time ?? time;
        long calledAt = clock.GetTimestamp();
        using CancellationTokenSource limit = new(wait.Limit.ToTimeSpan(), time);
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        try
        {
            while (true)
            {
                Duration sentAt = Elapsed();
                ServerReply reply = await AttemptAsync(server, new GetAutopilotHealthRequest(), end.Token).ConfigureAwait(false);
                if (wait.Observe(reply, sentAt, Elapsed()) is { } report)
                {
                    return report;
                }

                if (reply is ErrorReply { Forwarded: false } error && IsUnavailable(error) && !MayBeStarting(server))
                {
                    throw RaftRequestException.Of(error);
                }

                await Task.Delay(HealthWait.Interval.ToTimeSpan(), time, end.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException e) when (end.IsCancellationRequested)
        {
            cancellationToken.ThrowIfCancellationRequested();
            using CancellationTokenSource extra = new(HealthWait.ExplanationTimeout.ToTimeSpan(), time);
            Duration sentAt = Elapsed();
            ServerReply? last = wait.NeedsReadAtLimit()
                ? await AskAsync(new GetAutopilotHealthRequest()).ConfigureAwait(false)
                : null;
            return wait.ObserveAtLimit(last, sentAt, Elapsed()) ?? throw new TimeoutException(
                wait.DescribeTimeout(await AskAsync(new GetAutopilotExplanationRequest()).ConfigureAwait(false), Elapsed()), e);

            Task<ServerReply?> AskAsync(ServerRequest read) => TryAttemptAsync(server, read, extra.Token, cancellationToken);
        }

        Duration Elapsed() => Duration.FromTimeSpan(clock.GetElapsedTime(calledAt));
    }

    private static async Task<ServerReply?> TryAttemptAsync(
        IOperator server, ServerRequest request, CancellationToken limit, CancellationToken cancellationToken)
    {
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(limit, cancellationToken);
        try
        {
            return await AttemptAsync(server, request, end.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // No failure may hide the timeout.
            cancellationToken.ThrowIfCancellationRequested();
            return null;
        }
    }

    // A user's IOperator may ignore the token.
    private static async Task<ServerReply> AttemptAsync(IOperator server, ServerRequest request, CancellationToken token) =>
        OperatorRetries.Normalize(request, await server.RequestAsync(request, token).WaitAsync(token).ConfigureAwait(false));

    // None of these errors has had an effect. A hosted service may run before its application's server has started.
    private static bool IsTooEarly(IOperator server, ErrorReply error) =>
        error.Kind is ServerErrorKind.NoLeader or ServerErrorKind.NotReady
        || (IsUnavailable(error) && MayBeStarting(server));

    private static bool IsUnavailable(ErrorReply error) =>
        error is { Kind: ServerErrorKind.Refused, Reason: ReasonCode.Unavailable };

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
        RaftClient.Expect<T>(
            await RetryAsync(server, request, IOperatorWithTime.Of(server), cancellationToken).ConfigureAwait(false));
}
