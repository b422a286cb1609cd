using System.Globalization;
using RaftSim.Cli.Output;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.Restart;

/// <summary>
/// Restarts servers one at a time. A check that fails throws a <see cref="UsageException"/> with the reason, and is repeated
/// until the timeout.
/// </summary>
/// <param name="servers">All servers with a known HTTP address, in the order in which followers are restarted.</param>
/// <param name="skipped">The names of those that are not restarted.</param>
/// <param name="program">Restarts one server.</param>
/// <param name="terminal">The output and the clock.</param>
/// <param name="cancellation">Ends the run.</param>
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

    /// <summary>The longest time of each wait.</summary>
    public required TimeSpan Timeout { get; init; }

    /// <summary>Whether a voter is restarted even if the others are no majority.</summary>
    public required bool AllowsOutage { get; init; }

    /// <summary>The servers that have been restarted or are skipped.</summary>
    public IReadOnlyList<string> Finished => _finished;

    /// <summary>The server whose turn it is; <see langword="null"/> before the first restart.</summary>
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

    // Returns when the cluster can lose the next server, and that server does not lead.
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

        // A server that does not report its start has restarted only if its port was seen closed.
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

            // With zones or during an upgrade, autopilot may give the vote to another server for good.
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

    // The leader's health report may be old, so each server is asked, too.
    private async Task<ClusterLook> CheckWellAsync()
    {
        // The server that has just restarted may not know the cluster yet, and could not say what is wrong.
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
            ? throw new UsageException($"{NameOf(unhealthy)} is not healthy; raftsim operator autopilot explain says why")
            : look;
    }

    // A check counts once it has passed for longer than the leader takes to check the health again, unless it has never
    // failed since the last time that it counted.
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
