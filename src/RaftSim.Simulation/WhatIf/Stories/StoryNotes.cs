using RaftSim.Simulation.Scenarios;

namespace RaftSim.Simulation.Stories;

/// <summary>The events of one run so far. Lines, verdict and summary are all made from them.</summary>
/// <param name="stage">The cluster.</param>
internal sealed class StoryNotes(Stage stage)
{
    private readonly List<StoryEvent> _events = [];

    /// <summary>The events, in the order in which they were recorded.</summary>
    public IReadOnlyList<StoryEvent> Events => _events;

    /// <summary>Whether events are recorded: between the start and the end of the scenario's clock.</summary>
    public bool IsOpen { get; set; }

    /// <summary>Creates an event at the current time.</summary>
    public StoryEvent Make(StoryEventKind kind, string form, int server = -1, string detail = "") =>
        new(stage.SinceStart, form, server, kind == StoryEventKind.Action ? "" : $"{kind}{detail}") { Kind = kind };

    /// <summary>Records an event at the current time.</summary>
    public void Add(StoryEventKind kind, string form, int server = -1, string detail = "") =>
        Add(Make(kind, form, server, detail));

    /// <summary>Records an event.</summary>
    public void Add(StoryEvent happened)
    {
        if (IsOpen)
        {
            _events.Add(happened);
        }
    }
}
