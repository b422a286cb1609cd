using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>The server that the user's code sees in a test.</summary>
/// <param name="process">The process of that code; <see langword="null"/> on real servers.</param>
internal abstract class UserConnection(SimProcess? process) : IOperatorWithTime
{
    private volatile bool _isClosed;

    /// <summary>The number of the server that gets the next request.</summary>
    public int Server { get; set; }

    public string Name => $"s{Server}";

    public string Region => "global";

    public TimeProvider Time => process?.Time ?? TimeProvider.System;

    /// <summary>Sends no further request. Without a response, even a retry loop stops.</summary>
    public void Close() => _isClosed = true;

    public async Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        TaskCompletionSource<ServerReply> response = new(TaskCreationOptions.RunContinuationsAsynchronously);
        if (process is null && !_isClosed)
        {
            Prepare(Copy(request), response.SetResult)();
        }
        else if (!_isClosed && process!.RequireRunning())
        {
            process.Defer(Prepare(Copy(request), reply => process.Run(() => response.SetResult(reply))));
        }

        return await response.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Is called by the user's code. Returns the action that sends a request, which runs outside of that code.</summary>
    protected abstract Action Prepare(ServerRequest request, Action<ServerReply> responded);

    // The caller may reuse its buffer, but checks keep the request.
    private static ServerRequest Copy(ServerRequest request) => request switch
    {
        ProposeRequest command => command with { Payload = command.Payload.ToArray() },
        QueryRequest query => query with { Query = query.Query.ToArray() },
        _ => request,
    };
}
