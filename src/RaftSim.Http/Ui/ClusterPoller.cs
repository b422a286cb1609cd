using System.Runtime.CompilerServices;
using System.Text.Json;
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
internal sealed class ClusterPoller(Lazy<IOperator> lazyServer, TimeProvider time)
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

    // The latest replies of the polled server and the leader. Accessed only by the polling loop.
    private AgentReply? _agent;
    private LeaderReport? _leaderReport;
    private AutopilotConfigReply? _settings;
    private long? _lastPollAt;

    private IOperator Server => lazyServer.Value;

    /// <summary>Polls until cancelled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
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

    private async Task PollAsync(CancellationToken stop)
    {
        CommitStats? commits = null;
        ServerReply agentReply = await RequestAsync(new GetAgentRequest(), stop).ConfigureAwait(false);
        if (agentReply is AgentReply agent)
        {
            _agent = agent;
            ServerReply settings = await RequestAsync(new GetAutopilotConfigRequest(Stale: true), stop).ConfigureAwait(false);
            _settings = settings as AutopilotConfigReply ?? _settings;
            if (!agent.Status.Leader.IsNone)
            {
                commits = await QueryLeaderAsync(stop).ConfigureAwait(false);
            }
        }

        long now = Milliseconds(time.GetUtcNow());
        string error = (agentReply as ErrorReply)?.Text ?? "";
        if (error.Length == 0)
        {
            _leader.Observe(_agent!, _history, now, _lastPollAt);
        }

        // A removed server has no leader, but its cluster may have one.
        RecordHistory(error.Length > 0 || _agent!.Reasons.Any(static one => one.Kind == MembershipReasonKind.Removed), now);
        ClusterOverview view = new()
        {
            Time = now, Server = Server.Name, Region = Server.Region, Silence = error, NoLeaderSince = _leader.LeaderlessSince,
        };
        view = OverviewBuilder.Fill(view, _agent, _leaderReport, _settings);
        if (_agent is not null)
        {
            _members.Observe(view.Servers, _history, now);
        }

        Publish(view with { Gone = _members.Removed, Commits = OverviewBuilder.CommitsOf(commits) });
    }

    // Returns the commit statistics instead of caching them, because stale ones would be misleading.
    private async Task<CommitStats?> QueryLeaderAsync(CancellationToken stop)
    {
        Task<ServerReply> state = RequestAsync(new GetAutopilotHealthRequest(), stop);
        Task<ServerReply> explanation = RequestAsync(new GetAutopilotExplanationRequest(), stop);
        if (await state.ConfigureAwait(false) is AutopilotHealthReply { State: { } last }
            && await explanation.ConfigureAwait(false) is AutopilotExplanationReply { Explanation: { } details } explained)
        {
            _leaderReport = new(Milliseconds(time.GetUtcNow()), last, details);
            _history.Merge(details.Events, _leaderReport.ClockOffset);
            return explained.Commits;
        }

        return null;
    }

    private void RecordHistory(bool isUnknown, long now)
    {
        if (_lastPollAt is { } before && now - before > GapMax)
        {
            _history.Add(new HistoryState(before, HistoryState.Unknown));
        }

        if (isUnknown)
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
        else if (_leaderReport is { } report && report.ReceivedAt >= (_lastPollAt ?? 0))
        {
            _history.Add(new HistoryState(now, HistoryState.HasLeader, report.FailureTolerance, report.Healthy));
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
        Observation observation = new(view.Time, now, history, _history.Version);
        TaskCompletionSource<Observation> completion;
        lock (_gate)
        {
            completion = _next;
            _next = NewCompletion();
            _latest = observation;
        }

        completion.SetResult(observation);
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
