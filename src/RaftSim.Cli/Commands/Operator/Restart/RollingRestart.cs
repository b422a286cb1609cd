using System.Globalization;
using RaftSim.Cli.Output;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.Restart;

/// <summary>
/// Restarts servers one at a time. A failed check throws a <see cref="UsageException"/> with the reason, and is retried until the
/// timeout.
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

    private static readonly TimeSpan _poll = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan _silence = TimeSpan.FromSeconds(5);

    private readonly List<string> _finished = [.. skipped.Distinct(StringComparer.Ordinal)];
    private TimeSpan _healthInterval;

    /// <summary>The timeout for each wait.</summary>
    public required TimeSpan Timeout { get; init; }

    /// <summary>Whether to restart a voter even if the remaining voters are not a majority.</summary>
    public required bool AllowsOutage { get; init; }

    /// <summary>The servers that have been restarted or are skipped.</summary>
    public IReadOnlyList<string> Finished => _finished;

    /// <summary>The server being restarted, or next in line; <see langword="null"/> before the first restart.</summary>
    public string? Current { get; private set; }

    private RestartServer[] Waiting => [.. servers.Where(server => !_finished.Contains(server.Name, StringComparer.Ordinal))];

    /// <summary>Checks the cluster once, and prints what <see cref="RunAsync"/> would do.</summary>
    public async Task PrintStepsAsync()
    {
        ClusterLook look = await CheckToStopAsync();
        foreach (RestartServer server in InOrder(look))
        {
            if (SuccessorOf(server, look) is { } successor)
            {
                Say(server.Name, $"would transfer leadership to {NameOf(successor)}");
            }

            Say(server.Name, $"would run {program.For(server.Name)}, and wait until it is back at {server.Api.Address}");
        }

        await terminal.Out.WriteLineAsync("The cluster is ready. Nothing was restarted, because this is a dry run.");
    }

    /// <summary>Restarts the servers.</summary>
    public async Task RunAsync()
    {
        // Waiting does not help a cluster that has too few servers.
        ClusterLook look = await servers[0].Api.LookAsync(cancellation);
        if (look.Peers.Count < VotersMin)
        {
            RequireMajority(look);
        }

        int count = Waiting.Length;
        while (Waiting.Length > 0)
        {
            look = await AwaitTurnAsync();
            RestartServer server = InOrder(look)[0];
            await RestartAsync(server, look);
            _finished.Add(server.Name);
            Current = Waiting.Length > 0 ? InOrder(look)[0].Name : server.Name;
        }

        await terminal.Out.WriteLineAsync(count == 1 ? "1 server was restarted." : $"{count} servers were restarted.");
    }

    private static bool Leads(RestartServer server, ClusterLook look) => look.Named(server.Label.Node).IsLeader;

    // The leader may change at any time, so the order is decided again before each restart.
    private RestartServer[] InOrder(ClusterLook look) => [.. Waiting.OrderBy(server => Leads(server, look))];

    // A server that has been restarted is preferred, because it has the new version.
    private RaftPeer? SuccessorOf(RestartServer server, ClusterLook look) => Leads(server, look)
        ? look.Peers.Where(static peer => peer is { IsVoter: true, IsLeader: false })
            .OrderByDescending(peer => _finished.Contains(NameOf(peer), StringComparer.Ordinal)).FirstOrDefault()
        : null;

    private string NameOf(RaftPeer peer) =>
        servers.FirstOrDefault(server => string.Equals(server.Label.Node, peer.Name, StringComparison.Ordinal))?.Name
        ?? peer.Name;

    // Waits until the cluster can tolerate losing the next server, and transfers leadership away from that server if needed.
    private async Task<ClusterLook> AwaitTurnAsync()
    {
        string? failure = null;
        for (int transfers = 0; ; transfers++)
        {
            ClusterLook look = await AwaitAsync("cluster", CheckToStopAsync, wasWell: Current is not null);
            RestartServer server = InOrder(look)[0];
            if (SuccessorOf(server, look) is not { } successor)
            {
                return look;
            }

            if (transfers == TransfersMax)
            {
                throw new UsageException($"{server.Name} still leads after {TransfersMax} transfers of leadership"
                    + (failure is null ? "" : $": {failure}"));
            }

            Say(server.Name, $"transferring leadership to {NameOf(successor)}");
            failure = await server.Api.TransferAsync(successor.Id, cancellation);
        }
    }

    private async Task RestartAsync(RestartServer server, ClusterLook before)
    {
        string? start = await server.Api.StartAsync(cancellation);
        long began = terminal.Time.GetTimestamp();
        Current = server.Name;
        Say(server.Name, $"running {program.For(server.Name)}");
        Task running = program.RunAsync(server.Name, Timeout, cancellation);

        // If a server reports no start time, the only evidence of a restart is that its port was seen closed.
        bool hasRestarted = false;
        while (start is null && !hasRestarted && !running.IsCompleted)
        {
            hasRestarted = await server.Api.IsDownAsync(cancellation);
            await Task.Delay(_poll / 5, terminal.Time, cancellation);
        }

        await running;
        ServerSelf? self = null;
        ClusterLook after = await AwaitAsync(server.Name, CheckBackAsync, wasWell: false);
        double seconds = terminal.Time.GetElapsedTime(began).TotalSeconds;
        string role = after.PeerOf(self!).IsVoter ? "voting" : "without a vote";
        Say(server.Name, string.Create(
            CultureInfo.InvariantCulture, $"back after {seconds:0}s with version {self!.Version}: healthy, caught up, {role}"));

        async Task<ClusterLook> CheckBackAsync()
        {
            hasRestarted = hasRestarted || (start is null
                ? await server.Api.IsDownAsync(cancellation) || await server.Api.StartAsync(cancellation) is not null
                : !string.Equals(await server.Api.StartAsync(cancellation), start, StringComparison.Ordinal));
            self = hasRestarted
                ? await server.SelfAsync(cancellation)
                : throw new UsageException($"{server.Name} has not restarted, although the command has succeeded");
            ClusterLook look = await CheckWellAsync();
            RaftPeer[] demoted = [.. before.Peers.Where(peer => !look.Named(peer.Name).IsVoter && peer.IsVoter)];

            // With zones or during an upgrade, autopilot may permanently move the vote to another server.
            return look.Voters < before.Voters && demoted is [var first, ..]
                ? throw new UsageException($"{NameOf(first)} does not vote again yet")
                : look;
        }
    }

    private async Task<ClusterLook> CheckToStopAsync()
    {
        ClusterLook look = await CheckWellAsync();
        RequireMajority(look);
        return look;
    }

    private void RequireMajority(ClusterLook look)
    {
        if (!AllowsOutage && look.Voters < VotersMin && Waiting.Any(server => look.Named(server.Label.Node).IsVoter))
        {
            throw new UsageException($"the cluster cannot lose a voter, because it has only {look.Voters}; "
                + $"{RollingRestartCommand.AllowOutage} accepts that writes pause");
        }
    }

    // The leader's health report may be stale, so each server is also queried directly.
    private async Task<ClusterLook> CheckWellAsync()
    {
        // Prefers another server: the one just restarted may not know the cluster yet, and could not report what is wrong.
        RestartServer asked = servers.MinBy(server => string.Equals(server.Name, Current, StringComparison.Ordinal))!;
        ClusterLook look = await asked.Api.LookAsync(cancellation);
        foreach (RestartServer server in servers)
        {
            ServerSelf self = await server.SelfAsync(cancellation);
            RaftPeer peer = look.PeerOf(self);
            _healthInterval = peer.IsLeader || _healthInterval == default ? self.HealthInterval : _healthInterval;
            if (self.Applied < look.LastIndex)
            {
                throw new UsageException($"{server.Name} has not caught up with the leader");
            }
        }

        return look.Unhealthy is { } unhealthy
            ? throw new UsageException($"{NameOf(unhealthy)} is not healthy; raftsim operator autopilot explain shows why")
            : look;
    }

    // Polls until the check has passed continuously for longer than the leader's health check interval. If it has not failed
    // since the previous wait succeeded (wasHealthy), a single pass is enough.
    private async Task<ClusterLook> AwaitAsync(string subject, Func<Task<ClusterLook>> check, bool wasWell)
    {
        long began = terminal.Time.GetTimestamp();
        long? wellSince = null;
        HashSet<string> reported = new(StringComparer.Ordinal);
        while (true)
        {
            try
            {
                ClusterLook look = await check();
                wellSince ??= terminal.Time.GetTimestamp();
                if (wasWell || terminal.Time.GetElapsedTime(wellSince.Value) >= _healthInterval * 1.5)
                {
                    return look;
                }
            }
            catch (UsageException e)
            {
                (wasWell, wellSince) = (false, null);
                TimeSpan waited = terminal.Time.GetElapsedTime(began);
                if (waited >= Timeout)
                {
                    throw new UsageException($"after {(Duration)Timeout}, {e.Message}", e);
                }

                if (waited >= _silence && reported.Add(e.Message))
                {
                    Say(subject, $"waiting: {e.Message}");
                }
            }

            await Task.Delay(_poll, terminal.Time, cancellation);
        }
    }

    private void Say(string subject, string text) => terminal.Out.WriteLine(PlainText.Cell($"{subject}: {text}"));
}
