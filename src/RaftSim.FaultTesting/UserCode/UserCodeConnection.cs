using RaftSim.Server;
using RaftSim.Simulation;

namespace RaftSim.Testing;

/// <summary>Sends the requests of the user's code as operations of a run.</summary>
/// <param name="run">The run.</param>
/// <param name="process">The process of the code; <see langword="null"/> on real servers.</param>
/// <param name="operationOf">Returns the operation of a request through a server; <see langword="null"/> for none.</param>
internal sealed class UserCodeConnection(ScheduleRun run, SimProcess? process, Func<int, ServerRequest, Operation?> operationOf)
    : UserConnection(process)
{
    /// <summary>Whether the request after an error goes to another server, as behind a load balancer.</summary>
    public bool FailsOver { get; init; }

    protected override Action Prepare(ServerRequest request, Action<ServerReply> responded)
    {
        if (run.HasEnded)
        {
            return static () => { };
        }

        int server = Server;
        Operation? operation = operationOf(server, request);
        return () => run.Operations.Send(server, request, operation, reply =>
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
