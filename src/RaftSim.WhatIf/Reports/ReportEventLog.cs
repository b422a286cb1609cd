using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Reports;

/// <summary>The events of one run so far. Lines, verdict and summary are all made from them.</summary>
/// <param name="backend">The cluster.</param>
internal sealed class ReportEventLog(SimBackend backend)
{
    private readonly List<ReportEvent> _events = [];

    /// <summary>The events, in the order in which they were recorded.</summary>
    public IReadOnlyList<ReportEvent> Events => _events;

    /// <summary>Whether events are recorded: between the start and the end of the scenario's clock.</summary>
    public bool IsRecording { get; set; }

    /// <summary>Creates an event at the current time.</summary>
    public ReportEvent Create(ReportEventKind kind, string template, int server = -1, string detail = "") =>
        new(backend.SinceStart, template, server, kind == ReportEventKind.Action ? "" : $"{kind}{detail}") { Kind = kind };

    /// <summary>Records an event at the current time.</summary>
    public void Add(ReportEventKind kind, string template, int server = -1, string detail = "") =>
        Add(Create(kind, template, server, detail));

    /// <summary>Records an event.</summary>
    public void Add(ReportEvent item)
    {
        if (IsRecording)
        {
            _events.Add(item);
        }
    }
}
