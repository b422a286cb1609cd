using System.Collections.Concurrent;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>A leader job of the user.</summary>
/// <param name="Create">Creates it for one leadership session.</param>
/// <param name="IsExpected">Selects further exceptions that faults may cause.</param>
internal sealed record JobCode(Func<FaultClient, ILeaderJob> Create, Func<Exception, bool>? IsExpected);

/// <summary>Runs one leader job of the user on every server, once in each of its leadership sessions.</summary>
internal sealed class LeaderJobHost(ScheduleRun run, JobCode code)
{
    // A server warns after this time.
    private const int GracePeriodSeconds = 10;
    private const int CommandsPerLostResponse = 7;

    private readonly ClusterDriver _cluster = run.Cluster;
    private readonly SortedDictionary<int, JobRun> _runs = [];
    private readonly ConcurrentDictionary<RetryId, Operation> _retriedCommands = [];
    private int _commands;
    private bool _isStopping;

    /// <summary>The delay of <see cref="FaultStep.DelayJob"/>.</summary>
    public int DelayMilliseconds { get; set; }

    public bool HasSentRequest { get; private set; }

    private bool HaveReturned => _runs.Values.All(static job => job.Task.IsCompleted);

    /// <summary>Starts and cancels runs, as the leadership sessions require.</summary>
    public void Poll()
    {
        for (int server = 0; server < _cluster.Count; server++)
        {
            ulong? fencingToken = _isStopping ? null : _cluster.FencingTokenOf(server);
            JobRun? job = _runs.GetValueOrDefault(server);
            job?.Runner.CheckForEscape();
            if (job?.FencingToken == fencingToken)
            {
                continue;
            }

            job?.Cancel();
            if (!_cluster.IsRunning(server))
            {
                // A job dies with its process, so it need not return.
                _runs.Remove(server);
            }
            else if (fencingToken is not null && (job is null || job.Task.IsCompleted))
            {
                _runs[server] = Start(server, fencingToken.Value);
            }
        }
    }

    /// <summary>Cancels all runs, and requires that they return.</summary>
    public async Task StopAsync()
    {
        _isStopping = true;
        DelayMilliseconds = 0;
        Poll();
        await run.WaitUntilAsync(() => HaveReturned, GracePeriodSeconds * 1_000);
        if (!HaveReturned)
        {
            throw new CheckFailedException(
                $"the leader job still runs {GracePeriodSeconds} s after it was cancelled. Pass its token to every wait"
                + CheckFailedException.EscapeHint);
        }
    }

    private JobRun Start(int server, ulong fencingToken)
    {
        JobRun job = new(fencingToken, UserCodeRunner.For(run), new());
        UserCodeConnection connection = new(run, job.Runner, request => OperationOf(server, request)) { Server = server };
        FaultClient client = new(run.Operations.NextClientNumber(), connection, job.Runner.Time);
        Tenure tenure = new(client.Raft, connection.Name, fencingToken, IsCurrent);
        if (!_cluster.IsSimulated)
        {
            run.Ended += job.Cancel;
        }

        job.Runner.CountPending(WakeSource.Cancellation, 1);
        job.Task = job.Runner.Start(static () => "the leader job", RunAsync);
        return job;

        bool IsCurrent() => !job.Cancellation.IsCancellationRequested && _cluster.FencingTokenOf(server) == fencingToken;

        async Task RunAsync()
        {
            try
            {
                await code.Create(client).RunAsync(tenure, job.Cancellation.Token).ConfigureAwait(false);
            }
            catch (Exception failure) when (ClientCode.IsCausedByFaults(failure) || code.IsExpected?.Invoke(failure) == true)
            {
                if (job.Runner.CheckThread() && IsCurrent())
                {
                    _cluster.EndLeadershipSession(server);
                }
            }
            catch (Exception failure)
            {
                run.Operations.Fail($"the leader job threw: {failure}");
            }
        }
    }

    // Each command is an operation of its own, together with its retries in a session or with a key.
    private Operation? OperationOf(int server, ServerRequest request)
    {
        HasSentRequest = true;
        return request switch
        {
            _ when RetryId.Of(request) is { } id => _retriedCommands.GetOrAdd(id, _ => Begin()),
            ProposeRequest => Begin(),
            _ => null,
        };

        Operation Begin() => run.Operations.BeginForJob(server, request, NextFault());
    }

    private RequestFault? NextFault()
    {
        if (DelayMilliseconds == 0)
        {
            return null;
        }

        bool isLost = Interlocked.Increment(ref _commands) % CommandsPerLostResponse == 0;
        return new(isLost ? RequestFaultKind.LoseResponse : RequestFaultKind.SlowRequest, DelayMilliseconds, Skip: 0);
    }

    private sealed record JobRun(ulong FencingToken, UserCodeRunner Runner, CancellationTokenSource Cancellation)
    {
        public Task Task { get; set; } = Task.CompletedTask;

        public void Cancel()
        {
            if (!Cancellation.IsCancellationRequested)
            {
                Runner.CountPending(WakeSource.Cancellation, -1);
                Runner.Cancel(Cancellation);
            }
        }
    }
}
