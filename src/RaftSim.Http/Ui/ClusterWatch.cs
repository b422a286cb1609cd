using System.Runtime.CompilerServices;
using System.Text.Json;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Ui;

/// <summary>The result of one poll, serialized once and shared by all open pages.</summary>
/// <param name="Time">The time of the poll, in Unix milliseconds.</param>
/// <param name="Now">A <see cref="ClusterView"/> as JSON.</param>
/// <param name="Past">The history of the last hour as JSON.</param>
/// <param name="PastVersion">Changes with <paramref name="Past"/>.</param>
internal sealed record Sight(long Time, byte[] Now, byte[] Past, int PastVersion);

/// <summary>
/// Polls the cluster for the web UI: every second while a page is open, otherwise every 5 s, so that a newly opened page has the
/// last hour's history. All open pages share one poll.
/// </summary>
/// <param name="found">The server to poll, resolved on first use.</param>
/// <param name="time">The clock.</param>
internal sealed class ClusterWatch(Lazy<IOperator> found, TimeProvider time)
{
    private static readonly TimeSpan _whenOpen = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _whenClosed = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(2);

    // A longer gap between polls means that the process was suspended. It is recorded as unknown.
    private const long GapMax = 30_000;

    private readonly Lock _gate = new();
    private readonly PastHour _past = new();
    private readonly MemberChanges _members = new();
    private readonly LeaderChanges _leader = new();
    private TaskCompletionSource<Sight> _next = NewCompletion();
    private TaskCompletionSource _wanted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _pages;
    private Sight? _latest;

    // The latest replies of the polled server and the leader. Accessed only by the polling loop.
    private AgentReply? _agent;
    private LeaderWord? _word;
    private AutopilotConfigReply? _settings;
    private long? _lookedAt;

    private IOperator Server => found.Value;

    /// <summary>Polls until cancelled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (true)
        {
            Task wanted;
            TimeSpan pause;
            lock (_gate)
            {
                (wanted, pause) = (_wanted.Task, _pages > 0 ? _whenOpen : _whenClosed);
            }

            await wanted.WaitAsync(pause, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stop.IsCancellationRequested)
            {
                return;
            }

            lock (_gate)
            {
                _wanted = new(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            await LookAsync(stop).ConfigureAwait(false);
        }
    }

    /// <summary>Returns an observation that is at most a second old.</summary>
    public Task<Sight> NowAsync(CancellationToken cancellation)
    {
        lock (_gate)
        {
            if (_latest is { } latest && Milliseconds(time.GetUtcNow()) - latest.Time < _whenOpen.TotalMilliseconds)
            {
                return Task.FromResult(latest);
            }

            _wanted.TrySetResult();
            return _next.Task.WaitAsync(cancellation);
        }
    }

    /// <summary>Streams observations to an open page.</summary>
    public async IAsyncEnumerable<Sight> AllAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        lock (_gate)
        {
            _pages++;
            _wanted.TrySetResult();
        }

        try
        {
            Sight sight = await NowAsync(cancellation).ConfigureAwait(false);
            while (true)
            {
                yield return sight;
                sight = await AfterAsync(sight, cancellation).ConfigureAwait(false);
            }
        }
        finally
        {
            lock (_gate)
            {
                _pages--;
            }
        }
    }

    private Task<Sight> AfterAsync(Sight known, CancellationToken cancellation)
    {
        lock (_gate)
        {
            return _latest != known ? Task.FromResult(_latest!) : _next.Task.WaitAsync(cancellation);
        }
    }

    private async Task LookAsync(CancellationToken stop)
    {
        CommitFigures? commits = null;
        ServerReply own = await AskAsync(new GetAgentRequest(), stop).ConfigureAwait(false);
        if (own is AgentReply agent)
        {
            _agent = agent;
            _settings = await AskAsync(new GetAutopilotConfigRequest(Stale: true), stop).ConfigureAwait(false)
                as AutopilotConfigReply ?? _settings;
            if (!agent.Status.Leader.IsNone)
            {
                commits = await AskLeaderAsync(stop).ConfigureAwait(false);
            }
        }

        long now = Milliseconds(time.GetUtcNow());
        string silence = (own as ErrorReply)?.Text ?? "";
        if (silence.Length == 0)
        {
            _leader.Note(_agent!, _past, now, _lookedAt);
        }

        Remember(silence.Length > 0, now);
        ClusterView view = new()
        {
            Time = now, Server = Server.Name, Region = Server.Region, Silence = silence, NoLeaderSince = _leader.NoneSince,
        };
        view = ViewWriter.Fill(view, _agent, _word, _settings);
        if (_agent is not null)
        {
            _members.Note(view.Servers, _past, now);
        }

        Publish(view with { Gone = _members.Gone, Commits = ViewWriter.CommitsOf(commits) });
    }

    // Returns the commit statistics instead of caching them, because stale ones would be misleading.
    private async Task<CommitFigures?> AskLeaderAsync(CancellationToken stop)
    {
        Task<ServerReply> state = AskAsync(new GetAutopilotHealthRequest(), stop);
        Task<ServerReply> explanation = AskAsync(new GetAutopilotExplanationRequest(), stop);
        if (await state.ConfigureAwait(false) is AutopilotHealthReply { State: { } known }
            && await explanation.ConfigureAwait(false) is AutopilotExplanationReply { Explanation: { } why } explained)
        {
            _word = new(Milliseconds(time.GetUtcNow()), known, why);
            _past.Merge(why.Events, _word.ClockShift);
            return explained.Commits;
        }

        return null;
    }

    private void Remember(bool isSilent, long now)
    {
        if (_lookedAt is { } before && now - before > GapMax)
        {
            _past.Add(new PastState(before, PastState.Unknown));
        }

        if (isSilent)
        {
            _past.Add(new PastState(now, PastState.Unknown));
        }
        else if (_leader.NoneSince is { } since)
        {
            if (_leader.IsLost)
            {
                _past.Add(new PastState(since, PastState.Leaderless));
            }
        }
        else if (_word is { } word && word.At >= (_lookedAt ?? 0))
        {
            _past.Add(new PastState(now, PastState.Led, word.FailureTolerance, word.Healthy));
        }

        _past.Forget(now);
        _lookedAt = now;
    }

    private void Publish(ClusterView view)
    {
        byte[] past = _latest?.PastVersion == _past.Version
            ? _latest.Past
            : JsonSerializer.SerializeToUtf8Bytes(new PastView(_past.States, _past.Events), PageJson.Default.PastView);
        byte[] now = JsonSerializer.SerializeToUtf8Bytes(view, PageJson.Default.ClusterView);
        Sight sight = new(view.Time, now, past, _past.Version);
        TaskCompletionSource<Sight> waiting;
        lock (_gate)
        {
            (waiting, _next, _latest) = (_next, NewCompletion(), sight);
        }

        waiting.SetResult(sight);
    }

    // A stopped server rejects the request immediately. The timeout keeps a slow one from blocking the UI.
    private async Task<ServerReply> AskAsync(ServerRequest request, CancellationToken stop)
    {
        using CancellationTokenSource patience = new(_patience, time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(stop, patience.Token);
        try
        {
            return await Server.RequestAsync(request, either.Token).ConfigureAwait(false);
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

    private static TaskCompletionSource<Sight> NewCompletion() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static long Milliseconds(DateTimeOffset moment) => moment.ToUnixTimeMilliseconds();
}
