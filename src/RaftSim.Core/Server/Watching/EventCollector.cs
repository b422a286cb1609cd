namespace RaftSim.Server;

/// <summary>Collects what the state machine publishes while it applies one entry.</summary>
internal sealed class EventCollector
{
    private List<ReadOnlyMemory<byte>>? _events;
    private bool _isOpen;

    /// <summary>Begins an entry.</summary>
    public void Open()
    {
        _isOpen = true;
        _events = null;
    }

    /// <summary>Adds a copy of an event.</summary>
    public void Add(ReadOnlySpan<byte> data)
    {
        if (!_isOpen)
        {
            throw new InvalidOperationException("events can be published only during Apply and Wake");
        }

        (_events ??= []).Add(data.ToArray());
    }

    /// <summary>Ends the entry. Returns its events; <see langword="null"/> if it has none.</summary>
    public EventBatch? Close(LogIndex index)
    {
        EventBatch? batch = _events is null ? null : new(index, _events.AsReadOnly());
        _isOpen = false;
        _events = null;
        return batch;
    }
}
