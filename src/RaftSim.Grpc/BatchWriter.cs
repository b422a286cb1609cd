namespace RaftSim.Grpc;

/// <summary>
/// Writes items in batches: everything that arrives during one write goes into the next one. An idle writer starts the write on
/// the calling thread, so that a single item needs no thread switch. Thread-safe.
/// </summary>
/// <typeparam name="T">The type of the items.</typeparam>
/// <param name="write">Writes the items of a batch. Never called concurrently; must not throw.</param>
internal sealed class BatchWriter<T>(Func<IReadOnlyList<T>, Task> write)
{
    // A batch is closed at this size. Even with the largest command added, it stays below gRPC's message size limit.
    private const int BatchBytes = 1 << 20;

    private readonly Lock _gate = new();
    private readonly Queue<(T Item, int Bytes)> _waiting = new();
    private readonly List<T> _batch = [];
    private TaskCompletionSource? _idle;
    private bool _isWriting;

    /// <summary>Adds an item of this many bytes. The write may begin on this thread, but this never waits for it.</summary>
    public void Add(T item, int bytes)
    {
        lock (_gate)
        {
            _waiting.Enqueue((item, bytes));
            if (_isWriting)
            {
                return;
            }

            _isWriting = true;
        }

        _ = WriteAllAsync();
    }

    /// <summary>Completes when the queue is empty and no write is in progress.</summary>
    public Task WhenIdleAsync()
    {
        lock (_gate)
        {
            if (!_isWriting)
            {
                return Task.CompletedTask;
            }

            _idle ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _idle.Task;
        }
    }

    private async Task WriteAllAsync()
    {
        while (TryTakeBatch())
        {
            await write(_batch).ConfigureAwait(false);
        }
    }

    // Returns false when this writer is idle. From then on, another thread may be writing.
    private bool TryTakeBatch()
    {
        TaskCompletionSource? idle;
        lock (_gate)
        {
            _batch.Clear();
            int bytes = 0;
            while (bytes < BatchBytes && _waiting.TryDequeue(out (T Item, int Bytes) next))
            {
                _batch.Add(next.Item);
                bytes += next.Bytes;
            }

            if (_batch.Count > 0)
            {
                return true;
            }

            _isWriting = false;
            idle = _idle;
            _idle = null;
        }

        idle?.SetResult();
        return false;
    }
}
