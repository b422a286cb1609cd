using System.Diagnostics;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>
/// Lets callers that ask the same question at the same time share one request to the server, and the reply to it. A
/// request is never shared with a caller that came after it was sent. So each reply was current at some moment between
/// the caller's own request and its reply, as without sharing. Source: dissertation §6.4.
/// </summary>
/// <param name="question">The request to the server.</param>
/// <param name="answer">Creates the reply to all callers from the reply of the server.</param>
/// <param name="time">Limits how long callers wait for the end of an earlier request.</param>
internal sealed class SharedRead(ServerRequest question, Func<ServerReply, Answer> answer, TimeProvider time)
{
    // A request takes seconds if there is no leader. Later callers do not wait for its end, but only this long.
    private static readonly TimeSpan _patience = TimeSpan.FromMilliseconds(100);

    // Limits the delay between two rounds on a busy machine.
    private static readonly TimeSpan _gathering = TimeSpan.FromMilliseconds(1);

    private readonly Lock _gate = new();
    private Round? _next;
    private bool _isAsking;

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
            // The services of a program may return several servers. Only callers of the same one share a request.
            isFirst = !_isAsking || (_next is not null && _next.Server != server);
            Round round = isFirst ? new(server, new()) : _next ??= new(server, new());
            _isAsking = true;
            round.Callers++;
            return round;
        }
    }

    private void Leave(Round round)
    {
        lock (_gate)
        {
            if (--round.Callers > 0)
            {
                return;
            }

            _next = _next == round ? null : _next;
        }

        round.Cancel();
    }

    private async Task RunAsync(Round? round)
    {
        while (round is not null)
        {
            Task<Answer> asked = AskAsync(round);
            await ((Task)asked).WaitAsync(_patience, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _ = round.CompleteAsync(asked);

            // Requests that have already arrived are handled first, so that they join the next round. While callers wait,
            // other work of the thread pool goes first, too, because fewer and larger rounds cost the servers less.
            long since = Stopwatch.GetTimestamp();
            do
            {
                await Task.Yield();
            }
            while (Volatile.Read(ref _next) is not null && ThreadPool.PendingWorkItemCount > 0
                && Stopwatch.GetElapsedTime(since) < _gathering);

            lock (_gate)
            {
                round = _next;
                _next = null;
                _isAsking = round is not null;
            }
        }
    }

    private async Task<Answer> AskAsync(Round round) =>
        answer(await round.Server.RequestAsync(question, round.Cancelled).ConfigureAwait(false));

    // One request with its callers. The source of its cancellation has no timer, so it needs no disposal.
    private sealed class Round(IOperator server, CancellationTokenSource cancellation)
    {
        private readonly TaskCompletionSource<Answer> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public IOperator Server => server;

        public int Callers { get; set; }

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
