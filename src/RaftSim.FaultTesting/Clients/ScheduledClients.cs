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

    private static readonly ErrorReply _outcomeUnknown = new(ServerErrorKind.OutcomeUnknown, "outcome unknown");

    private readonly ConcurrentQueue<Operation> _operations = new();
    private long _logicalClock;
    private int _clients;
    private int _calls;
    private int _running;
    private int _unknownOutcomes;
    private string? _failure;

    /// <summary>The first failure of client code; <see langword="null"/> if there is none.</summary>
    public string? Failure => Volatile.Read(ref _failure);

    /// <summary>The number of operations that the clients have called.</summary>
    public int Calls => Volatile.Read(ref _calls);

    /// <summary>The operations of clients and jobs, in the order of their calls.</summary>
    public IEnumerable<Operation> All => _operations;

    /// <summary>How often the sender of a command was told that its outcome is unknown.</summary>
    public int UnknownOutcomes => Volatile.Read(ref _unknownOutcomes);

    /// <summary>Whether all clients have completed their operations, and all delayed commands have arrived.</summary>
    public bool AreDone => Volatile.Read(ref _running) == 0;

    public int NextClientNumber() => Interlocked.Increment(ref _clients);

    /// <summary>Starts a client with its commands, queries and waits.</summary>
    /// <param name="steps">The steps.</param>
    /// <param name="done">Called when the last one has completed.</param>
    public void Start(IReadOnlyList<FaultStep> steps, Action? done = null)
    {
        int number = NextClientNumber();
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
            else if (steps[next].Request is null)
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
                Call(number, steps[next], code, () => Continue(next + 1, due + TimeSpan.FromMilliseconds(IntervalMilliseconds)));
            }
        }
    }

    /// <summary>Sends the command of a leader job.</summary>
    public void SendForJob(int server, byte[] command)
    {
        ProposeRequest request = new(command);
        Send(server, request, BeginForJob(server, request, fault: null), static _ => { });
    }

    public Operation BeginForJob(int server, ServerRequest command, RequestFault? fault) =>
        Begin($"job on s{server}", command, OperationSource.LeaderJob, fault, step: null);

    /// <summary>Sends a request, with the fault that its operation has for it.</summary>
    public void Send(int server, ServerRequest request, Operation? operation, Action<ServerReply> responded)
    {
        Action<ServerReply>? record = operation?.RecordRequest(request);
        RequestFault? fault = operation?.TakeFault(request);
        switch (fault?.Kind)
        {
            case RequestFaultKind.LoseResponse:
                Deliver(reply => Respond(reply is ErrorReply ? reply : _outcomeUnknown));
                break;
            case RequestFaultKind.DelayResponse:
                Deliver(reply => run.Cluster.After(fault.Milliseconds, () => Respond(reply)));
                break;
            case RequestFaultKind.DelayRequest:
                DeliverAfter(fault.Milliseconds, static _ => { });
                run.Cluster.After(0, () => Respond(_outcomeUnknown));
                break;
            case RequestFaultKind.SlowRequest:
                DeliverAfter(fault.Milliseconds, Respond);
                break;
            default:
                Deliver(Respond);
                break;
        }

        void Deliver(Action<ServerReply> replied) => run.History.SendAndRecord(server, request, record + replied);

        void DeliverAfter(int milliseconds, Action<ServerReply> replied)
        {
            Interlocked.Increment(ref _running);
            run.Cluster.After(milliseconds, () =>
            {
                operation!.RecordLateDelivery();
                Deliver(replied + (_ => Interlocked.Decrement(ref _running)));
            });
        }

        void Respond(ServerReply reply)
        {
            if (request is ProposeRequest && RequestHistory.OutcomeOf(reply) == RequestOutcome.Unknown)
            {
                Interlocked.Increment(ref _unknownOutcomes);
            }

            responded(reply);
        }
    }

    /// <summary>Fails the run.</summary>
    public void Fail(string failure) => Interlocked.CompareExchange(ref _failure, failure, null);

    /// <summary>Returns the current moment.</summary>
    public HistoryTime Now() => new(Interlocked.Increment(ref _logicalClock), run.Cluster.Elapsed);

    /// <summary>
    /// Returns the operations without those that only repeat the keyed commands of earlier ones. A model does not know keys, so
    /// it would apply such a command again.
    /// </summary>
    public List<Operation> WithoutRepeats()
    {
        HashSet<RetryId?> sent = [];
        List<Operation> operations = [];
        foreach (Operation operation in _operations)
        {
            RetryId?[] commands =
            [
                .. operation.GetAttempts()
                    .Where(static one => one is { Request: ProposeRequest, Outcome: not RequestOutcome.Failed })
                    .Select(static one => one.Id),
            ];
            if (commands.Length == 0 || Array.Exists(commands, id => id?.Key is null || !sent.Contains(id)))
            {
                operations.Add(operation);
            }

            sent.UnionWith(commands);
        }

        return operations;
    }

    /// <summary>Returns the operations that may have taken effect, in the order of their calls.</summary>
    public HistoryEntry[] History()
    {
        List<Operation> operations = WithoutRepeats();
        HashSet<LogIndex> acknowledged =
            [.. operations.SelectMany(static operation => operation.GetApplied()).Select(static reply => reply.Index)];
        UnacknowledgedCommands unacknowledged = new(run.Cluster.AppliedLog, acknowledged);
        return
        [
            .. operations.Select(operation => operation.ToEntry(unacknowledged)).OfType<HistoryEntry>()
                .OrderBy(static entry => entry.Called.Order),
        ];
    }

    private Operation Begin(string client, ServerRequest request, OperationSource source, RequestFault? fault, FaultStep? step)
    {
        HistoryEntry called = new(client, ClientRequest.Of(request)!, Now(), Returned: null, Position: null) { Step = step };
        Operation operation = new(run, called, source, fault);
        _operations.Enqueue(operation);
        return operation;
    }

    private void Call(int client, FaultStep step, ClientCodeHost? code, Action done)
    {
        string name = client.ToString(CultureInfo.InvariantCulture);
        int server = run.Resolve(step.Server);
        ServerRequest request = step.Request!;
        if (code is null)
        {
            Send(server, request, Begin(name, request, OperationSource.Schedule, step.Fault, step), _ => done());
        }
        else
        {
            code.Run(Begin(name, request, OperationSource.ClientCode, step.Fault, step), server, done);
        }
    }
}
