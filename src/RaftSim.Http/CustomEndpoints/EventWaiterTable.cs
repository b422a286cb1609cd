using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>Holds waiters by their keys, so that an event costs nothing for the waiters whose keys do not select it.</summary>
internal sealed class EventWaiterTable
{
    private readonly Dictionary<EventKey, HashSet<EventWaiter>> _waiters = [];

    // The number of prefixes of each length. An event is looked up once for each length.
    private readonly SortedList<int, int> _prefixCounts = [];

    /// <summary>Whether there is no waiter.</summary>
    public bool IsEmpty => _waiters.Count == 0;

    /// <summary>Adds a waiter.</summary>
    public void Add(EventWaiter waiter)
    {
        if (!_waiters.TryGetValue(waiter.Key, out HashSet<EventWaiter>? group))
        {
            group = [];

            // The group may outlive this waiter, whose caller may then reuse the bytes.
            _waiters.Add(waiter.Key with { Bytes = waiter.Key.Bytes.ToArray() }, group);
            CountPrefix(waiter.Key, 1);
        }

        group.Add(waiter);
    }

    /// <summary>Removes a waiter, if it is present.</summary>
    public void Remove(EventWaiter waiter)
    {
        if (_waiters.TryGetValue(waiter.Key, out HashSet<EventWaiter>? group) && group.Remove(waiter) && group.Count == 0)
        {
            _waiters.Remove(waiter.Key);
            CountPrefix(waiter.Key, -1);
        }
    }

    /// <summary>Removes and returns all waiters.</summary>
    public List<EventWaiter> TakeAll()
    {
        List<EventWaiter> all = [.. _waiters.Values.SelectMany(static group => group)];
        all.ForEach(Remove);
        return all;
    }

    /// <summary>Offers each event to the waiters whose keys select it, and removes those that have woken.</summary>
    public void Dispatch(IReadOnlyList<EventBatch> batches)
    {
        List<EventWaiter> woken = [];
        foreach (EventBatch batch in batches)
        {
            foreach (ReadOnlyMemory<byte> data in batch.Events)
            {
                Offer(new(data, IsPrefix: false), batch.Index, data, woken);
                for (int i = 0; i < _prefixCounts.Count && _prefixCounts.GetKeyAtIndex(i) <= data.Length; i++)
                {
                    Offer(new(data[.._prefixCounts.GetKeyAtIndex(i)], IsPrefix: true), batch.Index, data, woken);
                }

                woken.ForEach(Remove);
                woken.Clear();
            }
        }
    }

    private void Offer(EventKey key, LogIndex index, ReadOnlyMemory<byte> data, List<EventWaiter> woken)
    {
        if (!_waiters.TryGetValue(key, out HashSet<EventWaiter>? group))
        {
            return;
        }

        foreach (EventWaiter waiter in group)
        {
            waiter.Offer(index, data);
            if (waiter.Woken.IsCompleted)
            {
                woken.Add(waiter);
            }
        }
    }

    private void CountPrefix(EventKey key, int delta)
    {
        if (!key.IsPrefix)
        {
            return;
        }

        int length = key.Bytes.Length;
        _prefixCounts[length] = _prefixCounts.GetValueOrDefault(length) + delta;
        if (_prefixCounts[length] == 0)
        {
            _prefixCounts.Remove(length);
        }
    }
}
