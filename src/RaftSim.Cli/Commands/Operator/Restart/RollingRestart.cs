using System.Globalization;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Client;
using RaftSim.Server;

namespace RaftSim.Cli.Commands.Restart;

/// <summary>
/// Restarts servers one at a time. A failed check throws a <see cref="UsageException"/> with the reason, and is retried until the
/// timeout. A request that has timed out is not retried, because it has used up that time.
/// </summary>
/// <param name="servers">All servers with a known HTTP address, in the order in which followers are restarted.</param>
/// <param name="skipped">The names of the servers to skip.</param>
/// <param name="program">Restarts one server.</param>
/// <param name="terminal">Provides the output and the clock.</param>
/// <param name="cancellation">Cancels the run.</param>
internal sealed class RollingRestart(
    IReadOnlyList<RestartServer> servers,
    IEnumerable<string> skipped,
    RestartProgram program,
    Terminal terminal,
    CancellationToken cancellation)
{
    private const int TransfersMax = 3;
    private const int VotersMin = 3;

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan _logWaitAfter = TimeSpan.FromSeconds(5);

    private readonly List<string> _finished = [.. skipped.Distinct(StringComparer.Ordinal)];
    private readonly Dictionary<string, int> _priorities = new(StringComparer.Ordinal);
    private TimeSpan _healthInterval;

    /// <summary>The timeout for each wait.</summary>
    public required TimeSpan Timeout { get; init; }

    /// <summary>Whether to restart a voter even if the remaining voters are not a majority.</summary>
    public required bool AllowsOutage { get; init; }

    /// <summary>Where the servers' states are saved; <see langword="null"/> if they are not.</summary>
    public required StateArchives? Archives { get; init; }

    /// <summary>The servers that have been restarted or are skipped.</summary>
    public IReadOnlyList<string> Finished => _finished;

    /// <summary>The server being restarted, or next in line; <see langword="null"/> before the first restart.</summary>
    public string? Current { get; private set; }

    private RestartServer[] Pending => [.. servers.Where(server => !_finished.Contains(server.Name, StringComparer.Ordinal))];

    /// <summary>Checks the cluster once, and prints what <see cref="RunAsync"/> would do.</summary>
    public async Task PrintStepsAsync()
    {
        ClusterObservation cluster = await CheckSafeToStopAsync();
        await RequireStatesKeptAsync(cluster);
        if (Archives is not null)
        {
            Log("cluster", "would save the state of each server");
        }

        foreach (RestartServer server in InOrder(cluster))
        {
            if (SuccessorOf(server, cluster) is { } successor)
            {
                Log(server.Name, $"would transfer leadership to {NameOf(successor)}");
            }

            Log(server.Name, $"would run {program.CommandFor(server.Name)}, and wait until it is back at {server.Api.Address}");
        }

        await terminal.Out.WriteLineAsync("The cluster is ready. Nothing was restarted, because this is a dry run.");
    }

    /// <summary>Restarts the servers.</summary>
    public async Task RunAsync()
    {
        // Waiting does not help a cluster that has too few servers.
        ClusterObservation cluster = await servers[0].Api.ObserveAsync(cancellation);
        if (cluster.Peers.Count < VotersMin)
        {
            RequireMajority(cluster);
        }

        int count = Pending.Length;
        RestartServer? savedFor = null;
        while (Pending.Length > 0)
        {
            cluster = await PrepareNextAsync();
            RestartServer server = InOrder(cluster)[0];
            if (Archives is { } archives && savedFor != server)
            {
                // Any restart can cost another server its state, through a leader's snapshot, so the first one waits for all.
                foreach (RestartServer saved in savedFor is null ? servers : [server])
                {
                    Log(saved.Name, $"saved its state to {await archives.SaveAsync(saved, cancellation)}");
                }

                // A save can take long, so the checks are repeated.
                savedFor = server;
                continue;
            }

            ClusterObservation after = await RestartAsync(server, cluster);
            _finished.Add(server.Name);
            Current = Pending.Length > 0 ? InOrder(cluster)[0].Name : server.Name;
            await RequireStatesKeptAsync(after);
        }

        await terminal.Out.WriteLineAsync(count == 1 ? "1 server was restarted." : $"{count} servers were restarted.");
    }

    private static bool IsLeader(RestartServer server, ClusterObservation cluster) => cluster.ByName(server.Label.Node).IsLeader;

    // The leader may change at any time, so the order is decided again before each restart.
    private RestartServer[] InOrder(ClusterObservation cluster) => [.. Pending.OrderBy(server => IsLeader(server, cluster))];

    // A diverged server would hand leadership on. One that has been restarted is preferred, because it has the new version.
    private RaftPeer? SuccessorOf(RestartServer server, ClusterObservation cluster) => IsLeader(server, cluster)
        ? cluster.Peers.Where(static peer => peer is { IsVoter: true, IsLeader: false })
            .OrderBy(cluster.Diverged.Contains)
            .ThenByDescending(peer => _finished.Contains(NameOf(peer), StringComparer.Ordinal))
            .ThenByDescending(peer => _priorities.GetValueOrDefault(peer.Id)).FirstOrDefault()
        : null;

    private string NameOf(RaftPeer peer) =>
        servers.FirstOrDefault(server => string.Equals(server.Label.Node, peer.Name, StringComparison.Ordinal))?.Name
        ?? peer.Name;

    // Waits until the cluster can tolerate losing the next server, and transfers leadership away from that server if needed.
    private async Task<ClusterObservation> PrepareNextAsync()
    {
        string? failure = null;
        for (int transfers = 0; ; transfers++)
        {
            ClusterObservation cluster = await PollAsync("cluster", CheckSafeToStopAsync, wasHealthy: Current is not null);
            await RequireStatesKeptAsync(cluster);
            RestartServer server = InOrder(cluster)[0];
            if (SuccessorOf(server, cluster) is not { } successor)
            {
                return cluster;
            }

            if (transfers == TransfersMax)
            {
                throw new UsageException($"{server.Name} still leads after {TransfersMax} transfers of leadership"
                    + (failure is null ? "" : $": {failure}"));
            }

            Log(server.Name, $"transferring leadership to {NameOf(successor)}");
            failure = await server.Api.TransferAsync(successor.Id, cancellation);
        }
    }

    // A restart rebuilds a server's state from its snapshot and log, which can erase the only correct one. Waiting does not help.
    private async Task RequireStatesKeptAsync(ClusterObservation cluster)
    {
        if (cluster.Diverged is not [var diverged, ..])
        {
            return;
        }

        string cause = $"{NameOf(diverged)} has diverged";
        if (Archives is null)
        {
            throw new UsageException($"{cause}, and a restart can erase the only correct state; follow raftsim help divergence, "
                + $"which turns off CleanupDeadServers and adds {RollingRestartCommand.SaveDir} DIR");
        }

        if (cluster.Peers.Count > servers.Count)
        {
            throw new UsageException($"{cause}, so the state of every server must be saved; list all of them, and name those "
                + $"that are not to be restarted in {RollingRestartCommand.Skip}");
        }

        if ((await servers[0].Api.SettingsAsync(cancellation)).CleanupDeadServers)
        {
            throw new UsageException($"{cause}, and a diverged server that is pruned during its restart gets no vote back; "
                + "first run raftsim operator autopilot set-config -cleanup-dead-servers=false");
        }
    }

    private async Task<ClusterObservation> RestartAsync(RestartServer server, ClusterObservation before)
    {
        string startTime = (await server.SelfAsync(cancellation)).StartTime;
        long startedAt = terminal.Time.GetTimestamp();
        Current = server.Name;
        Log(server.Name, $"running {program.CommandFor(server.Name)}");
        await program.RunAsync(server.Name, Timeout, cancellation);
        server.Api.Reconnect();
        AgentInfo? self = null;
        ClusterObservation after = await PollAsync(server.Name, CheckRejoinedAsync, wasHealthy: false);
        double seconds = terminal.Time.GetElapsedTime(startedAt).TotalSeconds;
        string role = after.PeerOf(self!).IsVoter ? "voting" : "without a vote";
        string versions = $"version {self!.Version}, CodeVersion {CodeVersionText.Of(self.CodeVersion)}";
        string health = after.Diverged.Contains(after.PeerOf(self)) ? "still reported as diverged" : "healthy";
        Log(server.Name, string.Create(
            CultureInfo.InvariantCulture, $"back after {seconds:0}s with {versions}: {health}, caught up, {role}"));
        return after;

        async Task<ClusterObservation> CheckRejoinedAsync()
        {
            self = await server.SelfAfterRestartAsync(terminal.Time, cancellation);
            if (string.Equals(self.StartTime, startTime, StringComparison.Ordinal))
            {
                throw new UsageException($"{server.Name} has not restarted, although the command has succeeded");
            }

            ClusterObservation cluster = await CheckHealthyAsync();
            RaftPeer[] demoted = [.. before.Peers.Where(peer => !cluster.ByName(peer.Name).IsVoter && peer.IsVoter)];

            // With zones or during an upgrade, autopilot may permanently move the vote to another server.
            return cluster.Voters < before.Voters && demoted is [var first, ..]
                ? throw new UsageException($"{NameOf(first)} does not vote again yet")
                : cluster;
        }
    }

    private async Task<ClusterObservation> CheckSafeToStopAsync()
    {
        ClusterObservation cluster = await CheckHealthyAsync();
        RequireMajority(cluster);
        bool acceptsOutage = AllowsOutage && cluster.Voters < VotersMin;
        if (acceptsOutage || InOrder(cluster) is not [var next, ..])
        {
            return cluster;
        }

        // A restarted server is preferred, because a newer release may check more.
        RestartServer asked = servers.Except(Pending).FirstOrDefault() ?? servers[0];
        StopVerdict verdict = await asked.Api.CheckStopAsync(cluster.ByName(next.Label.Node).Id, cancellation);
        return verdict.IsSafe ? cluster : throw new UsageException($"{next.Name} is not safe to stop: {verdict.Reason}");
    }

    private void RequireMajority(ClusterObservation cluster)
    {
        if (!AllowsOutage && cluster.Voters < VotersMin && Pending.Any(server => cluster.ByName(server.Label.Node).IsVoter))
        {
            throw new UsageException($"the cluster cannot lose a voter, because it has only {cluster.Voters}; "
                + $"{RollingRestartCommand.AllowOutage} accepts that writes pause");
        }
    }

    // The leader's health report may be stale, so each server is also queried directly.
    private async Task<ClusterObservation> CheckHealthyAsync()
    {
        // Prefers another server: the one just restarted may not know the cluster yet, and could not report what is wrong.
        RestartServer queried =
            servers.FirstOrDefault(server => !string.Equals(server.Name, Current, StringComparison.Ordinal)) ?? servers[0];
        ClusterObservation cluster = await queried.Api.ObserveAsync(cancellation);
        foreach (RestartServer server in servers)
        {
            AgentInfo self = await server.SelfAsync(cancellation);
            RaftPeer peer = cluster.PeerOf(self);
            _priorities[peer.Id] = self.Priority;
            if (peer.IsLeader || _healthInterval == default)
            {
                _healthInterval = self.HealthInterval;
            }

            if (self.AppliedIndex < cluster.LastIndex)
            {
                throw new UsageException($"{server.Name} has not caught up with the leader");
            }
        }

        return cluster.Unhealthy is { } unhealthy
            ? throw new UsageException($"{NameOf(unhealthy)} is not healthy; raftsim operator autopilot explain shows why")
            : cluster;
    }

    // Polls until the check has passed continuously for longer than the leader's health check interval. If it has not failed
    // since the previous wait succeeded (wasHealthy), a single pass is enough.
    private async Task<ClusterObservation> PollAsync(string subject, Func<Task<ClusterObservation>> check, bool wasHealthy)
    {
        long startedAt = terminal.Time.GetTimestamp();
        long? healthySince = null;
        HashSet<string> reported = new(StringComparer.Ordinal);
        while (true)
        {
            try
            {
                ClusterObservation cluster = await check();
                healthySince ??= terminal.Time.GetTimestamp();
                if (wasHealthy || terminal.Time.GetElapsedTime(healthySince.Value) >= _healthInterval * 1.5)
                {
                    return cluster;
                }
            }
            catch (UsageException e) when (e.InnerException is not TimeoutException)
            {
                wasHealthy = false;
                healthySince = null;
                TimeSpan waited = terminal.Time.GetElapsedTime(startedAt);
                if (waited >= Timeout)
                {
                    throw new UsageException($"after {(Duration)Timeout}, {e.Message}{CommandTimeout.Hint}", e);
                }

                if (waited >= _logWaitAfter && reported.Add(e.Message))
                {
                    terminal.Error.WriteOneLine($"{subject}: waiting: {e.Message}");
                }
            }

            await Task.Delay(_pollInterval, terminal.Time, cancellation);
        }
    }

    private void Log(string subject, string message) => terminal.Out.WriteOneLine($"{subject}: {message}");
}
