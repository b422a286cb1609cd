using System.Text;
using RaftSim.Server;

namespace RaftSim.Testing;

// The steps of clients, and the faults of their commands.
public sealed partial class FaultStep
{
    private FaultStep(Func<string> code, ServerRequest request, int server, RequestFault? fault)
    {
        _code = code;
        Kind = request is QueryRequest ? FaultStepKind.Query : FaultStepKind.Command;
        Request = request;
        Server = server;
        Fault = fault;
        Run = run => run.SendAsync(this);
    }

    /// <summary>The command or query; <see langword="null"/> for other steps.</summary>
    internal ServerRequest? Request { get; }

    /// <summary>The server through which the request is sent.</summary>
    internal int Server { get; } = Leader;

    internal RequestFault? Fault { get; }

    /// <summary>
    /// Starts concurrent clients, which continue during the next steps. Each makes one call every 19 ms, or later if the previous
    /// one has not returned.
    /// </summary>
    /// <param name="clients">The steps of each client: commands, queries and waits.</param>
    public static FaultStep Clients(params FaultStep[][] clients)
    {
        ArgumentNullException.ThrowIfNull(clients);
        FaultStep[][] copies = [.. clients.Select(static steps => steps.ToArray())];
        IEnumerable<FaultStep> allSteps = copies.SelectMany(static steps => steps);
        if (allSteps.FirstOrDefault(static step => step is { Request: null, Kind: not FaultStepKind.Wait }) is { } other)
        {
            throw new ArgumentException($"{other.Summary}: a client has only commands, queries and waits", nameof(clients));
        }

        return new(FaultStepKind.Clients, Do(run => Array.ForEach(copies, steps => run.Operations.Start(steps))), PrintClients)
        {
            Operations = copies,
        };

        string PrintClients() => $"FaultStep.{nameof(Clients)}({string.Join(',', copies.Select(PrintClient))})";

        static string PrintClient(FaultStep[] steps) => $"\n        [{string.Join(", ", steps.AsEnumerable())}]";
    }

    /// <summary>
    /// Sends a command to the state machine through the leader, and waits up to 300 ms for its response. It is not retried.
    /// </summary>
    public static FaultStep Command(byte[] command) => ForRequest(command, isQuery: false, new PayloadCodec());

    /// <summary>Sends a command in UTF-8.</summary>
    public static FaultStep Command(string command) => Command(Encoding.UTF8.GetBytes(command));

    /// <summary>Sends a linearizable query to the state machine, in the same way as a command.</summary>
    public static FaultStep Query(byte[] query) => ForRequest(query, isQuery: true, new PayloadCodec());

    /// <summary>Sends a query in UTF-8.</summary>
    public static FaultStep Query(string query) => Query(Encoding.UTF8.GetBytes(query));

    /// <summary>
    /// From now on, delays the commands of your services and leader jobs, and loses the response to every seventh. 0 ends that.
    /// </summary>
    public static FaultStep DelayJob(int milliseconds) =>
        new(FaultStepKind.DelayJob, Do(run => run.Hosted.DelayMilliseconds = milliseconds), Print(milliseconds));

    /// <summary>Returns this command or query, sent through a given server.</summary>
    public FaultStep Via(int server)
    {
        ServerRequest request = Request ?? throw new InvalidOperationException($"{this}: only a command or query has a route");
        ArgumentOutOfRangeException.ThrowIfLessThan(server, Leader);
        return new(_code, request, server, Fault);
    }

    /// <summary>Returns this command with a lost response: it is applied, but its client gets <c>OutcomeUnknown</c>.</summary>
    /// <param name="skip">How many commands the client code sends for this step before the affected one.</param>
    public FaultStep LoseResponse(int skip = 0) => WithFault(RequestFaultKind.LoseResponse, 0, skip);

    /// <summary>Returns this command with a late response, so that a timeout of its client can expire.</summary>
    /// <inheritdoc cref="LoseResponse"/>
    public FaultStep DelayResponse(int milliseconds, int skip = 0) =>
        WithFault(RequestFaultKind.DelayResponse, milliseconds, skip);

    /// <summary>Returns this command, which reaches its server only after its client has got <c>OutcomeUnknown</c>.</summary>
    /// <inheritdoc cref="LoseResponse"/>
    public FaultStep DelayRequest(int milliseconds, int skip = 0) => WithFault(RequestFaultKind.DelayRequest, milliseconds, skip);

    internal static FaultStep ForRequest(byte[] payload, bool isQuery, PayloadCodec codec)
    {
        ArgumentNullException.ThrowIfNull(payload);
        ServerRequest request = isQuery ? new QueryRequest(payload) : new ProposeRequest(payload);
        return new(() => codec.PrintStep(payload, isQuery), request, Leader, fault: null);
    }

    internal FaultStep WithoutFault() => new(_code, Request!, Server, fault: null);

    /// <summary>Returns this request without its fault, and without its route.</summary>
    internal IEnumerable<FaultStep> SimplerRequests()
    {
        if (Fault is not null)
        {
            yield return WithoutFault();
        }

        if (Server != Leader)
        {
            yield return Via(Leader);
        }
    }

    private FaultStep WithFault(RequestFaultKind kind, int milliseconds, int skip)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(milliseconds);
        ArgumentOutOfRangeException.ThrowIfNegative(skip);
        if (Request is not ProposeRequest || Fault is not null)
        {
            throw new InvalidOperationException($"{Summary}: {kind} needs a command without another fault");
        }

        return new(_code, Request, Server, new RequestFault(kind, milliseconds, skip));
    }
}
