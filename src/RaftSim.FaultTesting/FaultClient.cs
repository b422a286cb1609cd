using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>What the client code of a fault test may use. Each client has its own, and runs one operation at a time.</summary>
public sealed class FaultClient
{
    // Nobody disposes these sessions, and a run is shorter than their lifetime.
    private static readonly ClientSessionOptions _sessionOptions = new() { KeepsAlive = false };

    private readonly IOperator _server;
    private ClientSession? _session;

    internal FaultClient(int number, IOperator server)
    {
        _server = server;
        Number = number;
        Raft = new(server);
        Time = IOperatorWithTime.Of(server);
    }

    /// <summary>The number of the client, unique in its run.</summary>
    public int Number { get; }

    /// <summary>Sends requests through the operation's server, and after an error through the next one.</summary>
    public RaftClient Raft { get; }

    /// <summary>The clock for all delays and timeouts. On the simulator it is virtual.</summary>
    public TimeProvider Time { get; }

    /// <summary>Whatever the code wants to keep between the operations of this client, such as a lock that it holds.</summary>
    public object? State { get; set; }

    /// <summary>Returns this client's session, which the first call opens.</summary>
    /// <exception cref="RaftRequestException">No session could be opened.</exception>
    public async Task<ClientSession> GetSessionAsync() =>
        _session ??= await Raft.OpenSessionAsync(_sessionOptions).ConfigureAwait(false);

    /// <summary>Sends an operator's request, such as one for autopilot's configuration.</summary>
    /// <typeparam name="TReply">The type of the reply to the request.</typeparam>
    /// <exception cref="RaftRequestException">The request failed.</exception>
    public async Task<TReply> RequestAsync<TReply>(ServerRequest request, CancellationToken cancellationToken = default)
        where TReply : ServerReply =>
        RaftClient.Expect<TReply>(await _server.RequestAsync(request, cancellationToken).ConfigureAwait(false));

    internal ClientSession CreateReopeningSession() => ClientSession.AutoReopening(_server, _sessionOptions);
}

/// <summary>The services that typed client code or a leader job gets from dependency injection in production.</summary>
/// <typeparam name="TMachine">The state machine.</typeparam>
public sealed class FaultClient<TMachine>
{
    internal FaultClient(FaultClient client, RaftSerializer serializer)
    {
        Number = client.Number;
        Raft = new TypedClient<TMachine>(client.Raft, serializer);
        Session = new TypedSession<TMachine>(client.CreateReopeningSession(), serializer);
        Time = client.Time;
    }

    /// <inheritdoc cref="FaultClient.Number"/>
    public int Number { get; }

    /// <inheritdoc cref="FaultClient.Raft"/>
    public IRaftClient<TMachine> Raft { get; }

    /// <summary>This client's session, which its first command opens.</summary>
    public IClientSession<TMachine> Session { get; }

    /// <inheritdoc cref="FaultClient.Time"/>
    public TimeProvider Time { get; }
}
