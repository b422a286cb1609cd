using System.Collections.Concurrent;
using System.Globalization;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>Runs a schedule's commands and queries as operations of clients, and records their history. Thread-safe.</summary>
internal sealed class ScheduledClients(ScheduleRun run)
{
    /// <summary>
    /// The time between the calls of a client. It is not a multiple of a tick, so faults meet operations in every phase.
    /// </summary>
    public const int IntervalMilliseconds = 19;

    private readonly ConcurrentQueue<Operation> _operations = new();
    private long _logicalClock;
    private int _clients;
    private int _calls;
    private int _running;
    private string? _failure;

    /// <summary>The first failure of client code; <see langword="null"/> if there is none.</summary>
    public string? Failure => Volatile.Read(ref _failure);

    /// <summary>The number of operations that the clients have called.</summary>
    public int Calls => Volatile.Read(ref _calls);

    /// <summary>Whether all clients have completed their operations.</summary>
    public bool AreDone => Volatile.Read(ref _running) == 0;

    /// <summary>Starts a client with its commands, queries and waits.</summary>
    /// <param name="steps">The steps.</param>
    /// <param name="done">Called when the last one has completed.</param>
    public void Start(IReadOnlyList<FaultStep> steps, Action? done = null)
    {
        int number = Interlocked.Increment(ref _clients);
        ClientCodeHost? code = run.Cluster.Setup.Client is { } function ? new(run, number, function) : null;
        Interlocked.Increment(ref _running);
        Continue(0, run.Cluster.Elapsed);

        void Continue(int next, TimeSpan due)
        {
            TimeSpan remaining = due - run.Cluster.Elapsed;
            if (next == steps.Count || run.HasEnded)
            {
                Interlocked.Decrement(ref _running);
                done?.Invoke();
            }
            else if (steps[next].Request is not { } request)
            {
                Continue(next + 1, due + TimeSpan.FromMilliseconds(steps[next].Milliseconds));
            }
            else if (remaining > TimeSpan.Zero)
            {
                run.Cluster.After((int)Math.Ceiling(remaining.TotalMilliseconds), () => Continue(next, due));
            }
            else
            {
                Interlocked.Increment(ref _calls);
                Call(
                    number.ToString(CultureInfo.InvariantCulture), run.Resolve(steps[next].Server), request, code,
                    () => Continue(next + 1, due + TimeSpan.FromMilliseconds(IntervalMilliseconds)));
            }
        }
    }

    /// <summary>Sends the command of a leader job.</summary>
    public void SendForJob(int server, byte[] command) =>
        Call($"job on s{server}", server, new ProposeRequest(command), code: null, static () => { });

    /// <summary>Fails the run.</summary>
    public void Fail(string failure) => Interlocked.CompareExchange(ref _failure, failure, null);

    /// <summary>Returns the current moment.</summary>
    public HistoryTime Now() => new(Interlocked.Increment(ref _logicalClock), run.Cluster.Elapsed);

    /// <summary>Returns the operations that may have taken effect, in the order of their calls.</summary>
    public HistoryEntry[] History()
    {
        UnacknowledgedCommands unacknowledged =
            new(run.Cluster.AppliedLog, _operations.SelectMany(static operation => operation.Commands).ToHashSet());
        return
        [
            .. _operations.Select(operation => operation.ToEntry(unacknowledged)).OfType<HistoryEntry>()
                .OrderBy(static entry => entry.Called.Order),
        ];
    }

    private void Call(string client, int server, ServerRequest request, ClientCodeHost? code, Action done)
    {
        ClientRequest call = ClientRequest.Of(request)!;
        Operation operation = new(client, call, Now());
        _operations.Enqueue(operation);
        if (code is not null)
        {
            code.Run(operation, call, server, done);
            return;
        }

        Action<ServerReply> record = operation.RecordRequest(request);
        run.History.SendAndRecord(server, request, reply =>
        {
            record(reply);
            if (reply is not ErrorReply)
            {
                operation.Return(RequestHistory.ResultOf(reply), Now());
            }

            done();
        });
    }
}
