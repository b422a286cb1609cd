using RaftSim.Server;

namespace RaftSim.Simulation;

// The decisions of the seed that take effect.
public sealed partial class SimWorld
{
    private SortedSet<Decision>? _only;
    private int? _cause;

    /// <summary>
    /// Records the decisions that take effect. Default: no record. The run is the same with and without it.
    /// </summary>
    public DecisionLog? Decisions { get; set; }

    /// <summary>
    /// Leaves out every decision of <see cref="Run"/> except these, which have the same effects as before. What follows
    /// from a decision, such as the end of a fault, belongs to it. A kind that was requested by name may then never
    /// strike.
    /// </summary>
    public SimWorld WithOnly(params IEnumerable<Decision> decisions)
    {
        _only = [.. decisions];
        return this;
    }

    /// <summary>The strikes and single blows that take place if others are left out; null if all take place.</summary>
    internal IReadOnlyList<Decision>? OnlyStrikes => _only is null
        ? null
        : [.. _only.Where(decision => decision.Kind is DecisionKind.Strike or DecisionKind.Blow)];

    // Whether everything takes place as the seed decides it, and nothing else.
    private bool IsWhole =>
        _only is null && _calm == SwarmTraits.None && Stage?.Scenario.Steps.Count is null or 0
        && (_planned is null || _planned == _duration)
            && !_isAdjusted && ReferenceEquals(_work, _drawnWork) && ReferenceEquals(_plan, _drawnPlan);

    private bool HasEveryRequest => _only?.Contains(Decision.EveryRequest) != false;

    /// <summary>The position of the decision that caused the current events; null if there was no decision.</summary>
    internal int? Cause => _cause;

    /// <summary>
    /// Begins a decision; returns false if it is left out. What happens next is attributed to it until it ends.
    /// </summary>
    internal bool Begins(Decision decision)
    {
        bool isKept = _only?.Contains(decision) != false
            || (decision.Kind == DecisionKind.Request && HasEveryRequest);
        if (isKept && Decisions is not null)
        {
            _cause = Decisions.Add(decision, Now);
            Record?.Begins(decision);
        }

        return isKept;
    }

    /// <summary>Attributes the next events to another decision, or to no decision; returns the previous one.</summary>
    internal int? Follows(int? cause)
    {
        int? before = _cause;
        _cause = cause;
        return before;
    }

    private bool Affects(FaultKind kind, int from, int to, ulong number, in Envelope envelope)
    {
        if (_only is null && Decisions is null)
        {
            return true;
        }

        Decision decision = Decision.Message(kind, from, to, number);
        if (_only?.Contains(decision) == false)
        {
            return false;
        }

        Decisions?.Add(decision, Now, $"{FaultCounts.NameOf(kind)} of {NameOf(envelope)} from s{from} to s{to}");
        return true;
    }
}
