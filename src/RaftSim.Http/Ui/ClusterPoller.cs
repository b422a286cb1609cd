using System.Runtime.CompilerServices;
using System.Text.Json;
using RaftSim.Http.Control;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Ui;

/// <summary>The result of one poll, serialized once and shared by all open pages.</summary>
/// <param name="Time">The time of the poll, in Unix milliseconds.</param>
/// <param name="Current">A <see cref="ClusterOverview"/> as JSON.</param>
/// <param name="History">The history of the last hour as JSON.</param>
/// <param name="HistoryVersion">Changes with <paramref name="History"/>.</param>
internal sealed record Observation(long Time, byte[] Current, byte[] History, int HistoryVersion);

/// <summary>
/// Polls the cluster for the web UI: every second while a page is open, otherwise every 5 s, so that a newly opened page has the
/// last hour's history. All open pages share one poll.
/// </summary>
/// <param name="lazyServer">The server to poll, resolved on first use.</param>
/// <param name="time">The clock.</param>
/// <param name="control">The control of a local cluster, if the server is in one.</param>
internal sealed class ClusterPoller(Lazy<IOperator> lazyServer, TimeProvider time, ClusterControl? control)
{
    private static readonly TimeSpan _activeInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _idleInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _requestTimeout = TimeSpan.FromSeconds(2);

    // A longer gap between polls means that the process was suspended. It is recorded as unknown.
    private const long GapMax = 30_000;

    private readonly Lock _gate = new();
    private readonly ClusterHistory _history = new();
    private readonly ConfigurationChangeTracker _members = new();
    private readonly LeaderChangeTracker _leader = new();
    private TaskCompletionSource<Observation> _next = NewCompletion();
    private TaskCompletionSource _pollRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _openPages;
    private Observation? _latest;

    // The latest replies of the polled server and the leader. Like all fields, they are guarded by the gate.
    private AgentReply? _agent;
    private LeaderReport? _leaderReport;
    private AutopilotConfigReply? _settings;
    private CommitStats? _commits;
    private string _silence = "";
    private long? _lastPollAt;

    private IOperator Server => lazyServer.Value;

    /// <summary>Polls until cancelled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        control?.Changed += OnServerChanged;
        while (true)
        {
            Task pollRequested;
            TimeSpan interval;
            lock (_gate)
            {
                pollRequested = _pollRequested.Task;
                interval = _openPages > 0 ? _activeInterval : _idleInterval;
            }

            await pollRequested.WaitAsync(interval, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stop.IsCancellationRequested)
            {
                control?.Changed -= OnServerChanged;
                return;
            }

            lock (_gate)
            {
                _pollRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            await PollAsync(stop).ConfigureAwait(false);
        }
    }

    /// <summary>Returns an observation that is at most a second old.</summary>
    public Task<Observation> GetCurrentAsync(CancellationToken cancellation)
    {
        lock (_gate)
        {
            if (_latest is { } latest && Milliseconds(time.GetUtcNow()) - latest.Time < _activeInterval.TotalMilliseconds)
            {
                return Task.FromResult(latest);
            }

            _pollRequested.TrySetResult();
            return _next.Task.WaitAsync(cancellation);
        }
    }

    /// <summary>Streams observations to an open page.</summary>
    public async IAsyncEnumerable<Observation> SubscribeAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        lock (_gate)
        {
            _openPages++;
            _pollRequested.TrySetResult();
        }

        try
        {
            Observation observation = await GetCurrentAsync(cancellation).ConfigureAwait(false);
            while (true)
            {
                yield return observation;
                observation = await NextAfterAsync(observation, cancellation).ConfigureAwait(false);
            }
        }
        finally
        {
            lock (_gate)
            {
                _openPages--;
            }
        }
    }

    private Task<Observation> NextAfterAsync(Observation last, CancellationToken cancellation)
    {
        lock (_gate)
        {
            return _latest != last ? Task.FromResult(_latest!) : _next.Task.WaitAsync(cancellation);
        }
    }

    // A poll would take seconds if the leader has just been halted.
    private void OnServerChanged(object? sender, EventArgs e)
    {
        lock (_gate)
        {
            if (_latest is not null)
            {
                Publish(BuildView(Milliseconds(time.GetUtcNow())));
            }

            _pollRequested.TrySetResult();
        }
    }

    private async Task PollAsync(CancellationToken stop)
    {
        ServerReply reply = await RequestAsync(new GetAgentRequest(), stop).ConfigureAwait(false);
        AgentReply? agent = reply as AgentReply;
        ServerReply? settings =
            agent is null ? null : await RequestAsync(new GetAutopilotConfigRequest(Stale: true), stop).ConfigureAwait(false);
        LeaderReport? report =
            agent is { Status.Leader.IsNone: false } ? await QueryLeaderAsync(stop).ConfigureAwait(false) : null;
        lock (_gate)
        {
            _agent = agent ?? _agent;
            _settings = settings as AutopilotConfigReply ?? _settings;
            _leaderReport = report ?? _leaderReport;
            _silence = (reply as ErrorReply)?.Text ?? "";

            // Stale statistics would be misleading.
            _commits = report?.Reply.Commits;
            long now = Milliseconds(time.GetUtcNow());
            if (report is not null)
            {
                _history.Merge(report.Explanation.Events, report.ClockOffset);
            }

            if (agent is not null)
            {
                _leader.Observe(agent, _history, now, _lastPollAt);
                _members.Observe([.. PolledFacts.PeersOf(agent)], _history, now);
            }

            ClusterOverview view = BuildView(now);
            RecordHistory(view, now);
            Publish(view);
        }
    }

    private async Task<LeaderReport?> QueryLeaderAsync(CancellationToken stop)
    {
        Task<ServerReply> state = RequestAsync(new GetAutopilotHealthRequest(), stop);
        Task<ServerReply> explanation = RequestAsync(new GetAutopilotExplanationRequest(), stop);
        return await state.ConfigureAwait(false) is AutopilotHealthReply { State: { } last }
            && await explanation.ConfigureAwait(false) is AutopilotExplanationReply explained
            ? new(Milliseconds(time.GetUtcNow()), last, explained)
            : null;
    }

    private ClusterOverview BuildView(long now)
    {
        ClusterOverview view = new()
        {
            Time = now, Server = Server.Name, Region = Server.Region, Silence = _silence, NoLeaderSince = _leader.LeaderlessSince,
            Gone = _members.Removed, Commits = OverviewBuilder.CommitsOf(_commits),
        };
        Dictionary<string, LocalServerState> halted = (control?.Servers ?? [])
            .Select(static server => (server.Name, server.State)).Where(static server => server.State != LocalServerState.Running)
            .ToDictionary(StringComparer.Ordinal);
        return _agent is null ? view : OverviewBuilder.Fill(view, _agent, _leaderReport, _settings, halted);
    }

    private void RecordHistory(ClusterOverview view, long now)
    {
        if (_lastPollAt is { } before && now - before > GapMax)
        {
            _history.Add(new HistoryState(before, HistoryState.Unknown));
        }

        // A removed server has no leader, but its cluster may have one.
        if (view.Verdict is null || view.IsRemoved)
        {
            _history.Add(new HistoryState(now, HistoryState.Unknown));
        }
        else if (_leader.LeaderlessSince is { } since)
        {
            if (_leader.IsLeaderLost)
            {
                _history.Add(new HistoryState(since, HistoryState.Leaderless));
            }
        }
        else if (view.FailureTolerance is { } tolerance && view.KnownAt >= (_lastPollAt ?? 0))
        {
            bool isHealthy = !view.Servers.Any(static server => server.IsFailing);
            _history.Add(new HistoryState(now, HistoryState.HasLeader, tolerance, isHealthy));
        }

        _history.Trim(now);
        _lastPollAt = now;
    }

    private void Publish(ClusterOverview view)
    {
        byte[] history = _latest?.HistoryVersion == _history.Version
            ? _latest.History
            : JsonSerializer.SerializeToUtf8Bytes(
                new HistoryView(_history.States, _history.Events), UiJsonContext.Default.HistoryView);
        byte[] now = JsonSerializer.SerializeToUtf8Bytes(view, UiJsonContext.Default.ClusterOverview);
        _latest = new(view.Time, now, history, _history.Version);
        _next.SetResult(_latest);
        _next = NewCompletion();
    }

    // A stopped server rejects the request immediately. The timeout keeps a slow one from blocking the UI.
    private async Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken stop)
    {
        using CancellationTokenSource timeout = new(_requestTimeout, time);
        using CancellationTokenSource linked = CancellationTokenSource.CreateLinkedTokenSource(stop, timeout.Token);
        try
        {
            return await Server.RequestAsync(request, linked.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return new ErrorReply(ServerErrorKind.Refused, $"{Server.Name} is not responding");
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            // A custom IOperator may throw anything. The next poll may succeed.
            return new ErrorReply(ServerErrorKind.Refused, $"{Server.Name} is not responding: {e.Message}");
        }
    }

    private static TaskCompletionSource<Observation> NewCompletion() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static long Milliseconds(DateTimeOffset moment) => moment.ToUnixTimeMilliseconds();
}
