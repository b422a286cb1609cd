using System.Text;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>
/// Runs the user's client code for one client. On the simulator, the code runs only inside the simulator's events: its requests
/// and timers complete their tasks inline, on the one thread that runs the world. Anything else that it awaits is an escape.
/// </summary>
internal sealed class ClientCodeHost : IOperator
{
    private const string Escape = "the client code has escaped the simulation, so the run would not be deterministic";

    private const string EscapeAdvice = "Pass FaultClient.Time to every delay and timeout, and cancel a delay with "
        + "Task.Delay(delay, time).WaitAsync(token). Use neither Task.Run, Task.Yield, real I/O, nor anything that clients share";

    private static readonly TimeSpan _blockedLimit = TimeSpan.FromSeconds(5);

    private readonly ScheduleRun _run;
    private readonly Func<FaultClient, string, Task<string>> _function;
    private readonly FaultClient _client;
    private readonly Thread? _simulator;
    private volatile Operation? _operation;
    private Task _running = Task.CompletedTask;
    private string _call = "";
    private volatile int _server;

    // The requests and timers that will resume the code.
    private int _pending;
    private int _depth;

    public ClientCodeHost(ScheduleRun run, int number, Func<FaultClient, string, Task<string>> function)
    {
        _run = run;
        _function = function;
        _simulator = run.Cluster.IsSimulated ? Thread.CurrentThread : null;
        TimeProvider time = run.Cluster.IsSimulated ? new SimulatedTime(run.Cluster, this) : TimeProvider.System;

        // Disposing a session that renews itself would continue on the thread pool. A run is shorter than a session's lifetime.
        _client = new(
            number, new(this) { ConfigureSession = options => options with { Time = time, KeepsAlive = false } }, time);
    }

    public string Name => $"s{_server}";

    public string Region => "global";

    /// <summary>Calls the function for one operation, beginning at a server.</summary>
    public void Run(Operation operation, ClientRequest call, int server, Action done)
    {
        _operation = operation;
        _server = server;
        _call = Encoding.UTF8.GetString(call.Payload.Span);
        if (_simulator is null)
        {
            _ = Task.Run(() => RunAsync(operation, done));
        }
        else
        {
            Resume(() => _running = RunAsync(operation, done));
        }
    }

    public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default)
    {
        TaskCompletionSource<ServerReply> response = new();
        if (cancellationToken.IsCancellationRequested || _run.HasEnded || !TryAddPending())
        {
            response.SetCanceled(cancellationToken);
            return response.Task;
        }

        // The caller may reuse its buffer, but the history keeps the request.
        request = request switch
        {
            ProposeRequest command => command with { Payload = command.Payload.ToArray() },
            QueryRequest query => query with { Query = query.Query.ToArray() },
            _ => request,
        };
        int server = _server;
        Action<ServerReply> record = _operation!.RecordRequest(request);
        CancellationTokenRegistration cancellation = cancellationToken.Register(() => response.TrySetCanceled(cancellationToken));
        _run.History.SendAndRecord(server, request, reply =>
        {
            record(reply);
            if (reply is not ErrorReply)
            {
                Complete(reply);
                return;
            }

            // As behind a load balancer, the next request goes to another server. Time must pass, or a retry loop never ends.
            _server = _run.Resolve(server + 1);
            _run.Cluster.After(1, () => Complete(reply));
        });
        return response.Task;

        void Complete(ServerReply reply)
        {
            cancellation.Unregister();
            RemovePending();
            Resume(() => response.TrySetResult(reply));
        }
    }

    /// <summary>Counts a request or timer. Returns false if the caller has escaped the simulation.</summary>
    public bool TryAddPending()
    {
        Interlocked.Increment(ref _pending);
        return CheckSimulatorThread();
    }

    /// <summary>Ends what <see cref="TryAddPending"/> has counted.</summary>
    public void RemovePending() => Interlocked.Decrement(ref _pending);

    /// <summary>Runs client code until it awaits.</summary>
    public void Resume(Action action)
    {
        if (_simulator is null)
        {
            action();
            return;
        }

        // Code that blocks on a response would stop the thread that has to deliver it.
        using ITimer watchdog = TimeProvider.System.CreateTimer(_ => InterruptIfBlocked(), null, _blockedLimit, _blockedLimit);
        Interlocked.Increment(ref _depth);
        action();
        Interlocked.Decrement(ref _depth);
        if (!_running.IsCompleted && Volatile.Read(ref _pending) == 0)
        {
            FailAsEscaped("awaits something other than a request or a timer of the simulation");
        }
    }

    private async Task RunAsync(Operation operation, Action done)
    {
        try
        {
            string result = await _function(_client, _call).ConfigureAwait(false);
            operation.Return(Encoding.UTF8.GetBytes(result), _run.Operations.Now());
        }
        catch (ThreadInterruptedException)
        {
            FailAsEscaped("blocks its thread instead of awaiting");
        }
        catch (Exception failure) when (failure is RaftRequestException or OperationCanceledException or TimeoutException)
        {
            // The operation stays without a result, because any of its commands may have been applied.
        }
        catch (Exception failure)
        {
            _run.Operations.Fail($"the client code threw for \"{_call}\": {failure}");
        }

        if (CheckSimulatorThread())
        {
            _run.Cluster.After(0, done);
        }
    }

    private bool CheckSimulatorThread()
    {
        if (_simulator is null || (_simulator == Thread.CurrentThread && Volatile.Read(ref _depth) > 0))
        {
            return true;
        }

        FailAsEscaped("continues on another thread, or is resumed by another client");
        return false;
    }

    private void InterruptIfBlocked()
    {
        if (Volatile.Read(ref _depth) > 0 && _simulator!.ThreadState.HasFlag(ThreadState.WaitSleepJoin))
        {
            _simulator.Interrupt();
        }
    }

    private void FailAsEscaped(string how) => _run.Operations.Fail($"{Escape}: for \"{_call}\", it {how}. {EscapeAdvice}");
}
