namespace RaftSim.Http;

/// <summary>A blocking query that waits for a relevant event.</summary>
/// <param name="after">The index of the state that the query has read.</param>
/// <param name="key">Selects the events that may be relevant.</param>
/// <param name="isRelevant">Decides among those events.</param>
internal sealed class EventWaiter(LogIndex after, EventKey key, Func<ReadOnlyMemory<byte>, bool> isRelevant)
{
    private readonly TaskCompletionSource _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // The application's function may use the ambient state of its request, such as IHttpContextAccessor.
    private readonly ExecutionContext? _context = ExecutionContext.Capture();

    // A field, so that an offer allocates nothing.
    private ReadOnlyMemory<byte> _offered;

    /// <summary>The index of the state that the query has read.</summary>
    public LogIndex After => after;

    /// <summary>Selects the events that may be relevant.</summary>
    public EventKey Key => key;

    /// <summary>Completes when the query must read again. Fails if the watch or the application's function has failed.</summary>
    public Task Woken => _woken.Task;

    /// <summary>Wakes the query if an event that its key selects is new and relevant.</summary>
    public void Offer(LogIndex index, ReadOnlyMemory<byte> data)
    {
        if (index <= after || Woken.IsCompleted)
        {
            return;
        }

        _offered = data;
        if (_context is null)
        {
            Decide();
        }
        else
        {
            ExecutionContext.Run(_context, static waiter => ((EventWaiter)waiter!).Decide(), this);
        }

        _offered = default;
    }

    /// <summary>Makes the query read again.</summary>
    public void Wake() => _woken.TrySetResult();

    /// <summary>Ends the query with an error.</summary>
    public void Fail(Exception error) => _woken.TrySetException(error);

    private void Decide()
    {
        try
        {
            if (isRelevant(_offered))
            {
                Wake();
            }
        }
        catch (Exception e)
        {
            Fail(e);
        }
    }
}
