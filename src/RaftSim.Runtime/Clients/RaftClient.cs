using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Uses the replicated state machine through one server, wherever the leader is. Methods return the state machine's
/// answer or throw <see cref="RaftRequestException"/>. Thread-safe. <c>AddRaftServer</c> registers one for the program's
/// own server.
/// <example>
/// <code>
/// app.MapPost("/count", async (RaftClient raft) => Results.Text((await raft.ApplyAsync("+1"u8.ToArray())).Span));
/// </code>
/// </example>
/// </summary>
/// <param name="server">The server to ask: one in this process, or a <c>RemoteServer</c> of RaftSim.Grpc.</param>
public sealed class RaftClient(IOperator server)
{
    private readonly IOperator _server = server ?? throw new ArgumentNullException(nameof(server));

    /// <summary>
    /// Has a command applied on all servers. Returns the answer of <see cref="IStateMachine.Apply"/> when a majority has
    /// the command on disk and the leader has applied it.
    /// </summary>
    /// <param name="command">The command. It must not change before the answer arrives.</param>
    /// <param name="cancellationToken">Ends the wait. Whether the command is applied is then unknown.</param>
    /// <exception cref="RaftRequestException">There is no answer.</exception>
    public async Task<ReadOnlyMemory<byte>> ApplyAsync(
        ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        ResultOf(await AskAsync(new ProposeRequest(Kept(command, cancellationToken)), cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Asks the state machine. The read is linearizable: the answer covers every command that was answered before,
    /// through whatever server.
    /// </summary>
    /// <param name="query">The query. It must not change before the answer arrives.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">There is no answer, or <see cref="IStateMachine.Query"/> has thrown.</exception>
    public async Task<ReadOnlyMemory<byte>> QueryAsync(
        ReadOnlyMemory<byte> query, CancellationToken cancellationToken = default) =>
        ResultOf(await AskAsync(new QueryRequest(query), cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Asks the state machine of this server, without a leader. That is the fastest read, and it works without a majority,
    /// but the answer may be old.
    /// </summary>
    /// <param name="query">The query. It must not change before the answer arrives.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">There is no answer, or <see cref="IStateMachine.Query"/> has thrown.</exception>
    public async Task<ReadOnlyMemory<byte>> QueryStaleAsync(
        ReadOnlyMemory<byte> query, CancellationToken cancellationToken = default) =>
        ResultOf(await AskAsync(new QueryRequest(query, Stale: true), cancellationToken).ConfigureAwait(false));

    /// <summary>Opens a client session, whose commands are applied once, even if they have to be sent again.</summary>
    /// <param name="options">Settings; <see langword="null"/> for the defaults.</param>
    /// <param name="cancellationToken">Abandons the attempt.</param>
    /// <exception cref="RaftRequestException">
    /// No session was opened within <see cref="ClientSessionOptions.RepeatFor"/>.
    /// </exception>
    public async Task<ClientSession> OpenSessionAsync(
        ClientSessionOptions? options = null, CancellationToken cancellationToken = default)
    {
        (ClientSession? session, ErrorReply? error) =
            await ClientSession.TryOpenAsync([_server], options, cancellationToken).ConfigureAwait(false);
        return session ?? throw RaftRequestException.Of(error!);
    }

    /// <summary>
    /// Copies a command that can be cancelled: the server may still propose it later, when the caller already uses the buffer
    /// for something else.
    /// </summary>
    internal static ReadOnlyMemory<byte> Kept(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        cancellationToken.CanBeCanceled && command.Length <= Limits.CommandBytesMax ? command.ToArray() : command;

    /// <summary>Returns the state machine's answer, or throws the error.</summary>
    internal static ReadOnlyMemory<byte> ResultOf(ServerReply reply) => reply switch
    {
        CommandReply applied => applied.Result,
        QueryReply answer => answer.Result,
        ErrorReply error => throw RaftRequestException.Of(error),
        _ => throw new InvariantException($"{reply.GetType().Name} is not a reply to a command or a query"),
    };

    /// <summary>Throws if every server would refuse the request because of its size.</summary>
    internal static void CheckSize(ServerRequest request)
    {
        if (request.SizeProblem() is { } problem)
        {
            throw new RaftRequestException(RaftRequestError.TooLarge, problem);
        }
    }

    private Task<ServerReply> AskAsync(ServerRequest request, CancellationToken cancellationToken)
    {
        CheckSize(request);
        return _server.RequestAsync(request, cancellationToken);
    }
}
