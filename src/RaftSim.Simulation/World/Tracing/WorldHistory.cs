using System.Collections;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Keeps the latest events of the servers, which it lists, and the faults and operations between them.</summary>
internal sealed class WorldHistory(Timeline timeline) : IReadOnlyList<SimServerEvent>
{
    private const int EventsMax = 100_000;

    // A ring buffer.
    private readonly List<SimServerEvent> _events = [];
    private readonly List<(long EventsBefore, Duration Time, string Text)> _steps = [];
    private long _raised;

    public int Count => RequireComplete()._events.Count;

    public SimServerEvent this[int index] => RequireComplete()._events[index];

    public WorldHistory RequireComplete() => _raised <= EventsMax
        ? this
        : throw new InvalidOperationException($"ServerEvents is incomplete: {_raised} events exceed the limit of {EventsMax}");

    public void Add(int server, in ServerEvent raised)
    {
        SimServerEvent added = new() { Time = new(timeline.Now), Server = server, Event = raised };
        if (_raised < EventsMax)
        {
            _events.Add(added);
        }

        _events[(int)(_raised++ % EventsMax)] = added;
    }

    /// <summary>Adds something that was done to the cluster: a fault, its end, or an operation.</summary>
    public void AddStep(string text) => _steps.Add((_raised, new(timeline.Now), text));

    /// <summary>Returns the last steps and events in their order. Each kind has the limit, so events displace no fault.</summary>
    public string DescribeLatest(int limit)
    {
        List<(long Position, string Text)> lines =
            [.. _steps.TakeLast(limit).Select(static step => (step.EventsBefore, $"> {step.Time.Rounded()} {step.Text}"))];
        string heading = $"the last {lines.Count} of {_steps.Count} faults and operations (>), "
            + $"and the last {Math.Min(limit, _raised)} of {_raised} events:";
        for (long i = Math.Max(0, _raised - limit); i < _raised; i++)
        {
            lines.Add((i, $"  {_events[(int)(i % EventsMax)]}"));
        }

        // The sort is stable, so a step comes before the next event.
        return string.Join('\n', [heading, .. lines.OrderBy(static line => line.Position).Select(static line => line.Text)]);
    }

    public IEnumerator<SimServerEvent> GetEnumerator() => RequireComplete()._events.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
