using System.Threading.Tasks.Sources;

namespace RaftSim.Simulation.DotNext;

/// <summary>The reads or the writes of a stream, one at a time. As on a socket, one that would block is retried later.</summary>
/// <param name="process">The process of the stream.</param>
/// <param name="findError">Returns why the stream is unusable, if it is.</param>
/// <param name="attempt">Returns the result; <see langword="null"/> if the operation would block.</param>
internal sealed class SocketOperation(SimProcess process, Func<Exception?> findError, Func<int?> attempt)
    : IValueTaskSource<int>, IThreadPoolWorkItem
{
    private ManualResetValueTaskSourceCore<int> _completion;
    private CancellationToken _token;
    private CancellationTokenRegistration _registration;
    private bool _isPending;

    public ValueTask<int> Start(CancellationToken token)
    {
        if (_isPending)
        {
            throw new InvalidOperationException("the stream is already in use");
        }

        _completion.Reset();
        _token = token;
        if (!TryComplete())
        {
            _isPending = true;
            _registration = token.UnsafeRegister(static state => ((SocketOperation)state!).RetrySoon(), this);
        }

        return new(this, _completion.Version);
    }

    /// <summary>Retries a pending operation now, from outside the process.</summary>
    public void Retry()
    {
        if (_isPending)
        {
            process.Run(this);
        }
    }

    /// <summary>Retries a pending operation in a later work item.</summary>
    public void RetrySoon()
    {
        if (_isPending)
        {
            process.PostItem(this);
        }
    }

    void IThreadPoolWorkItem.Execute() => _ = _isPending && TryComplete();

    int IValueTaskSource<int>.GetResult(short token) => _completion.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _completion.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _completion.OnCompleted(continuation, state, token, flags);

    private bool TryComplete()
    {
        Exception? error = _token.IsCancellationRequested ? new OperationCanceledException(_token) : findError();
        int? result = error is null ? attempt() : null;
        if (error is null && result is null)
        {
            return false;
        }

        _isPending = false;
        _registration.Unregister();
        if (result is int value)
        {
            _completion.SetResult(value);
        }
        else
        {
            _completion.SetException(error!);
        }

        return true;
    }
}
