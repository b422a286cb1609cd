using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>
/// Coalesces identical concurrent reads into one request to the server and one shared response.
/// <see cref="ReadRounds{TServer, TRound}"/> decides which clients share a request.
/// </summary>
/// <typeparam name="T">The type of the response.</typeparam>
/// <param name="send">Sends the request to a server, and returns the response for all clients.</param>
/// <param name="time">The clock for the timeout on waiting for the previous request.</param>
internal sealed class SharedRead<T>(Func<IOperator, CancellationToken, Task<T>> send, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly ReadRounds<IOperator, Round> _rounds = new(static server => new(server, new()));

    /// <summary>
    /// Returns the response for one client. While a request is in flight, new clients are batched into the next one, which is
    /// sent when the current one completes.
    /// </summary>
    /// <param name="server">The server to query.</param>
    /// <param name="aborted">Cancelled when the client disconnects. The request is cancelled if all its clients do.</param>
    public async Task<T> ReadAsync(IOperator server, CancellationToken aborted)
    {
        Round round = Join(server, out bool isFirst);
        if (isFirst)
        {
            // Later read rounds serve other clients, so they must not inherit this client's execution context.
            using (ExecutionContext.SuppressFlow())
            {
                _ = RunAsync(round);
            }
        }

        try
        {
            return await round.Response.WaitAsync(aborted).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (aborted.IsCancellationRequested)
        {
            Leave(round);
            throw;
        }
    }

    private Round Join(IOperator server, out bool isFirst)
    {
        lock (_gate)
        {
            return _rounds.Join(server, out isFirst);
        }
    }

    private void Leave(Round round)
    {
        lock (_gate)
        {
            if (!_rounds.Leave(round))
            {
                return;
            }
        }

        round.Cancel();
    }

    private async Task RunAsync(Round? round)
    {
        while (round is not null)
        {
            Task<T> pending = send(round.Server, round.Cancelled);
            await ((Task)pending).WaitAsync(ReadLimits.PreviousRoundTimeout.ToTimeSpan(), time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _ = round.CompleteAsync(pending);

            // Requests that have already arrived join the next round, because fewer, larger rounds cost the servers less. They
            // wait in the thread pool's queue, or in that of the clients.
            await Task.Yield();
            await FairScheduling.YieldAsync().ConfigureAwait(false);
            lock (_gate)
            {
                round = _rounds.Next();
            }
        }
    }

    // One request and the clients that share it. Its token source has no timer, so it needs no disposal.
    private sealed class Round(IOperator server, CancellationTokenSource cancellation) : ReadRound<IOperator>(server)
    {
        private readonly TaskCompletionSource<T> _response = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<T> Response => _response.Task;

        public CancellationToken Cancelled => cancellation.Token;

        public void Cancel() => cancellation.Cancel();

        public async Task CompleteAsync(Task<T> pending)
        {
            await ((Task)pending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _response.SetFromTask(pending);
        }
    }
}
