namespace RaftSim.Server;

/// <summary>Collects what the state machine publishes while it applies one entry.</summary>
internal sealed class EventCollector
{
    private readonly List<Type> _checkedTypes = [];
    private List<ReadOnlyMemory<byte>>? _events;
    private bool _isOpen;

    /// <summary>Receives the problems of each event type. No declaration names these types before their first use.</summary>
    public Action<string>? OnTypeProblem { get; set; }

    /// <summary>Reports the problems of an event type, once.</summary>
    public void CheckType(Type type, RaftSerializer serializer)
    {
        if (OnTypeProblem is null || !serializer.IsStrict || _checkedTypes.Contains(type))
        {
            return;
        }

        _checkedTypes.Add(type);
        foreach (string problem in serializer.FindProblems(type))
        {
            OnTypeProblem(problem);
        }
    }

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

        _events ??= [];
        _events.Add(data.ToArray());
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
