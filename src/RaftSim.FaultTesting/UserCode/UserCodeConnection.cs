using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>The server that the user's code sees.</summary>
/// <param name="run">The run.</param>
/// <param name="runner">Runs the code.</param>
/// <param name="operationOf">Returns the operation that a request belongs to; <see langword="null"/> for none.</param>
internal sealed class UserCodeConnection(ScheduleRun run, UserCodeRunner runner, Func<ServerRequest, Operation?> operationOf)
    : IOperator
{
    public int Server { get; set; }

    /// <summary>Whether the request after an error goes to another server, as behind a load balancer.</summary>
    public bool FailsOver { get; init; }

    public string Name => $"s{Server}";

    public string Region => "global";

    public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return Task.FromCanceled<ServerReply>(cancellationToken);
        }

        // Without a response, even a retry loop stops with the run.
        TaskCompletionSource<ServerReply> response = new();
        if (run.HasEnded || !runner.CheckThread())
        {
            return response.Task;
        }

        bool hasEnded = false;
        runner.CountPending(WakeSource.Awaited, 1);
        CancellationTokenRegistration cancellation = cancellationToken.UnsafeRegister(_ => Cancel(), null);
        Send(Copy(request), Complete);
        return response.Task;

        void Cancel()
        {
            if (runner.CheckThread() && !Interlocked.Exchange(ref hasEnded, true))
            {
                runner.CountPending(WakeSource.Awaited, -1);
                response.SetCanceled(cancellationToken);
            }
        }

        void Complete(ServerReply reply)
        {
            cancellation.Unregister();
            if (!Interlocked.Exchange(ref hasEnded, true))
            {
                runner.CountPending(WakeSource.Awaited, -1);
                runner.Resume(() => response.SetResult(reply));
            }
        }
    }

    // The caller may reuse its buffer, but the history keeps the request.
    private static ServerRequest Copy(ServerRequest request) => request switch
    {
        ProposeRequest command => command with { Payload = command.Payload.ToArray() },
        QueryRequest query => query with { Query = query.Query.ToArray() },
        _ => request,
    };

    private void Send(ServerRequest request, Action<ServerReply> responded)
    {
        int server = Server;
        run.Operations.Send(server, request, operationOf(request), reply =>
        {
            if (reply is not ErrorReply)
            {
                responded(reply);
                return;
            }

            if (FailsOver)
            {
                Server = run.Resolve(server + 1);
            }

            // Time must pass, or a retry loop never ends.
            run.Cluster.After(1, () => responded(reply));
        });
    }
}
