using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Selects which of a seed's decisions take effect, and attributes events to them.</summary>
internal sealed class DecisionFilter(World world)
{
    private SortedSet<Decision>? _selected;
    private int? _cause;

    /// <summary>Records the decisions that take effect. Default: no log. The run is the same with and without it.</summary>
    public DecisionLog? Decisions { get; set; }

    /// <summary>
    /// The selected fault injections, including single ones of event-triggered faults; null if there is no filter.
    /// </summary>
    public IReadOnlyList<Decision>? SelectedInjections => _selected is null
        ? null
        : [.. _selected.Where(decision => decision.Kind is DecisionKind.Strike or DecisionKind.Blow)];

    /// <summary>Whether decisions are left out.</summary>
    public bool IsFiltering => _selected is not null;

    public bool HasEveryRequest => IsSelected(Decision.EveryRequest);

    /// <summary>The position of the decision that caused the current events; null if there was no decision.</summary>
    public int? Cause => _cause;

    /// <inheritdoc cref="SimWorld.WithOnly"/>
    public void KeepOnly(IEnumerable<Decision> decisions) => _selected = [.. decisions];

    /// <summary>
    /// Begins a decision; returns false if it is left out. What happens next is attributed to it until it ends.
    /// </summary>
    public bool TryBegin(Decision decision)
    {
        bool isKept = IsSelected(decision) || (decision.Kind == DecisionKind.Request && HasEveryRequest);
        if (isKept && Decisions is not null)
        {
            _cause = Decisions.Add(decision, world.Now);
            world.Record?.RecordDecision(decision);
        }

        return isKept;
    }

    /// <summary>Attributes the next events to another decision, or to no decision; returns the previous one.</summary>
    public int? SetCause(int? cause)
    {
        int? before = _cause;
        _cause = cause;
        return before;
    }

    private bool IsSelected(Decision decision) => _selected is null || _selected.Contains(decision);

    public bool TryRecordMessageFault(FaultKind kind, int from, int to, ulong number, in Envelope envelope)
    {
        if (_selected is null && Decisions is null)
        {
            return true;
        }

        Decision decision = Decision.Message(kind, from, to, number);
        if (!IsSelected(decision))
        {
            return false;
        }

        Decisions?.Add(decision, world.Now, $"{FaultCounts.NameOf(kind)} of {Tracer.NameOf(envelope)} from s{from} to s{to}");
        return true;
    }
}
