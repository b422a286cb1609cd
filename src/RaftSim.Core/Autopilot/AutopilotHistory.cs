namespace RaftSim.Autopilot;

/// <summary>
/// Keeps the latest events of a run. It is bounded: the oldest events are dropped, and long messages are truncated.
/// </summary>
internal sealed class AutopilotHistory
{
    private readonly Queue<PastAutopilotEvent> _events = new();

    /// <summary>The events kept, newest last.</summary>
    public IReadOnlyList<PastAutopilotEvent> Events => [.. _events];

    /// <summary>Adds an event.</summary>
    public void Add(PastAutopilotEvent entry)
    {
        if (_events.Count == Limits.AutopilotEventsMax)
        {
            _events.Dequeue();
        }

        _events.Enqueue(entry with { Text = Truncate(entry.Text) });
    }

    /// <summary>Adjusts the times of the events after a correction of the wall clock.</summary>
    public void CorrectWallClock(Duration correction)
    {
        for (int i = _events.Count; i > 0; i--)
        {
            PastAutopilotEvent entry = _events.Dequeue();
            _events.Enqueue(entry with { Time = entry.Time + correction });
        }
    }

    /// <summary>Removes all events.</summary>
    public void Clear() => _events.Clear();

    // Truncates the text, because the list of a large cluster's unhealthy servers would bloat wire messages. Never splits a
    // surrogate pair.
    private static string Truncate(string text)
    {
        const int Length = Limits.AutopilotEventCharsMax - 1;
        if (text.Length <= Limits.AutopilotEventCharsMax)
        {
            return text;
        }

        int end = char.IsHighSurrogate(text[Length - 1]) ? Length - 1 : Length;
        return text[..end] + "…";
    }
}
