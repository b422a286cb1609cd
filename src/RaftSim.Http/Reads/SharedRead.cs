using System.Diagnostics;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>
/// Lets callers that ask the same question at the same time share one request to the server, and the reply to it.
/// <see cref="ReadRounds{TServer, TRound}"/> decides which callers share.
/// </summary>
/// <param name="question">The request to the server.</param>
/// <param name="answer">Creates the reply to all callers from the reply of the server.</param>
/// <param name="time">Limits how long callers wait for the end of an earlier request.</param>
internal sealed class SharedRead(ServerRequest question, Func<ServerReply, Answer> answer, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly ReadRounds<IOperator, Round> _rounds = new(static server => new(server, new()));

    /// <summary>
    /// Returns the reply to one caller. While a request is in progress, callers gather for the next one, which is sent
    /// when the current one is answered.
    /// </summary>
    /// <param name="server">The server to query.</param>
    /// <param name="caller">Cancelled when the caller disconnects. The request is cancelled if all of its callers do.</param>
    public async Task<Answer> ReadAsync(IOperator server, CancellationToken caller)
    {
        Round round = Join(server, out bool isFirst);
        if (isFirst)
        {
            // Later requests are those of other callers, so they must not inherit the context of this one.
            using (ExecutionContext.SuppressFlow())
            {
                _ = RunAsync(round);
            }
        }

        try
        {
            return await round.Answer.WaitAsync(caller).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (caller.IsCancellationRequested)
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
            Task<Answer> asked = AskAsync(round);
            await ((Task)asked).WaitAsync(ReadLimits.Patience.ToTimeSpan(), time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _ = round.CompleteAsync(asked);

            // Requests that have already arrived are handled first, so that they join the next round. While callers wait,
            // other work of the thread pool goes first, too, because fewer and larger rounds cost the servers less.
            long since = Stopwatch.GetTimestamp();
            do
            {
                await Task.Yield();
            }
            while (_rounds.HasNext && ThreadPool.PendingWorkItemCount > 0
                && Stopwatch.GetElapsedTime(since) < ReadLimits.GatherMax.ToTimeSpan());

            lock (_gate)
            {
                round = _rounds.Next();
            }
        }
    }

    private async Task<Answer> AskAsync(Round round) =>
        answer(await round.Server.RequestAsync(question, round.Cancelled).ConfigureAwait(false));

    // One request with its callers. The source of its cancellation has no timer, so it needs no disposal.
    private sealed class Round(IOperator server, CancellationTokenSource cancellation) : ReadRound<IOperator>(server)
    {
        private readonly TaskCompletionSource<Answer> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<Answer> Answer => _answer.Task;

        public CancellationToken Cancelled => cancellation.Token;

        public void Cancel() => cancellation.Cancel();

        public async Task CompleteAsync(Task<Answer> asked)
        {
            await ((Task)asked).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _answer.SetFromTask(asked);
        }
    }
}
