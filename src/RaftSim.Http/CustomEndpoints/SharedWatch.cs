using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

// Invariant: no waiter misses a change. Until a waiter is woken, fails or is removed, every event after the index that it has
// read is offered to it, if its key selects the event.
// * A waiter joins the shared watch under the lock that also guards dispatching and the cursor, so it gets every event after
//   that cursor.
// * If it has read an earlier state, a watch of its own covers the indexes up to that cursor.
// * A watch that cannot continue releases all its waiters. They read again if events were lost, which includes an installed
//   snapshot and a restore. They fail if the server has stopped or has lost its leader.
// Waking never reveals data: the query then authorizes its client again, and reads.

/// <summary>
/// One watch on a server for any number of blocking queries. It runs only while some of them wait. Thread-safe.
/// </summary>
/// <param name="server">The server.</param>
/// <param name="isStale">Whether the watch continues on a server that has no leader.</param>
internal sealed class SharedWatch(IOperator server, bool isStale)
{
    private static readonly LogIndex _never = new(ulong.MaxValue);

    private readonly Lock _gate = new();
    private Watch? _shared;

    /// <summary>Adds a waiter. Once the result is disposed, no further event is offered to it.</summary>
    public IDisposable Add(EventWaiter waiter)
    {
        Watch shared;
        Watch? started = null;
        lock (_gate)
        {
            if (_shared is null)
            {
                started = new(waiter.After, _never);
                _shared = started;
            }
            else if (waiter.After < _shared.Cursor)
            {
                started = new(waiter.After, _shared.Cursor);
                started.Waiters.Add(waiter);
            }

            shared = _shared;
            shared.Waiters.Add(waiter);
        }

        if (started is not null)
        {
            // The watch may outlive this request, and is no part of its trace.
            using (ExecutionContext.SuppressFlow())
            {
                _ = RunAsync(started);
            }
        }

        return new Registration(_gate, waiter, shared, started);
    }

    private async Task RunAsync(Watch watch)
    {
        try
        {
            WatchReply reply;
            do
            {
                WatchRequest request = new(watch.Cursor) { NeedsLeader = !isStale };
                reply = RaftClient.Expect<WatchReply>(await server.RequestAsync(request).ConfigureAwait(false));
            }
            while (Advance(watch, reply));
        }
        catch (Exception e)
        {
            End(watch).ForEach(waiter => waiter.Fail(e));
        }
    }

    // Returns whether the watch continues.
    private bool Advance(Watch watch, WatchReply reply)
    {
        lock (_gate)
        {
            if (reply.IsLost)
            {
                End(watch).ForEach(static waiter => waiter.Wake());
                return false;
            }

            watch.Waiters.Dispatch(reply.Batches);
            watch.Cursor = LogIndex.Max(watch.Cursor, reply.Through);
            if (watch.Waiters.IsEmpty || watch.Cursor >= watch.Last)
            {
                End(watch);
                return false;
            }

            return true;
        }
    }

    // Returns the remaining waiters.
    private List<EventWaiter> End(Watch watch)
    {
        lock (_gate)
        {
            if (_shared == watch)
            {
                _shared = null;
            }

            return watch.Waiters.TakeAll();
        }
    }

    private sealed class Watch(LogIndex after, LogIndex last)
    {
        public EventWaiterTable Waiters { get; } = new();

        // The events up to this index have been dispatched.
        public LogIndex Cursor { get; set; } = after;

        public LogIndex Last => last;
    }

    private sealed class Registration(Lock gate, EventWaiter waiter, Watch shared, Watch? started) : IDisposable
    {
        public void Dispose()
        {
            lock (gate)
            {
                shared.Waiters.Remove(waiter);
                started?.Waiters.Remove(waiter);
            }
        }
    }
}
