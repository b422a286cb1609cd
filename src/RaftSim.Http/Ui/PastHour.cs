using RaftSim.Autopilot;
using RaftSim.Http.Bodies;

namespace RaftSim.Http.Ui;

/// <summary>The cluster's state from a point in time onward.</summary>
/// <param name="Since">The start, in Unix milliseconds.</param>
/// <param name="State">One of <see cref="Unknown"/>, <see cref="Leaderless"/> and <see cref="Led"/>.</param>
/// <param name="FailureTolerance">How many voters could fail.</param>
/// <param name="Healthy">Whether every server was healthy.</param>
internal sealed record PastState(long Since, string State, int FailureTolerance = 0, bool Healthy = false)
{
    /// <summary>The period was not observed, or the polled server did not respond.</summary>
    public const string Unknown = "unknown";

    /// <summary>There was no leader.</summary>
    public const string Leaderless = "leaderless";

    /// <summary>There was a leader.</summary>
    public const string Led = "led";
}

/// <summary>An event in the cluster's history.</summary>
/// <param name="Time">The time, in Unix milliseconds.</param>
/// <param name="Kind">
/// From autopilot: <c>health</c>, <c>action</c>, <c>refusal</c>. From the poller: <c>leader</c>, <c>member</c>.
/// </param>
/// <param name="Server">The ID of the affected server; empty for a cluster-wide event.</param>
/// <param name="Text">A one-line description.</param>
internal sealed record PastEvent(long Time, string Kind, string Server, string Text);

/// <summary>
/// The cluster's states and events of the last hour, kept for pages that are opened later. Bounded: the oldest items are evicted
/// first.
/// </summary>
internal sealed class PastHour
{
    /// <summary>One hour.</summary>
    public const long SpanMax = 3_600_000;

    /// <summary>The maximum number of states.</summary>
    public const int StatesMax = 720;

    /// <summary>The maximum number of events.</summary>
    public const int EventsMax = 400;

    private readonly List<PastState> _states = [];
    private readonly List<PastEvent> _settled = [];
    private IReadOnlyList<PastAutopilotEvent> _told = [];
    private long _clockShift;

    /// <summary>Incremented whenever a state or event is added.</summary>
    public int Version { get; private set; }

    /// <summary>The states, the oldest first. Each lasted until the next one.</summary>
    public IReadOnlyList<PastState> States => _states;

    /// <summary>The events, the oldest first.</summary>
    public IReadOnlyList<PastEvent> Events =>
        [.. _settled.Concat(_told.Select(Settle)).OrderBy(static past => past.Time).TakeLast(EventsMax)];

    /// <summary>Records the cluster's state if it has changed.</summary>
    public void Add(PastState state)
    {
        if (_states.Count == 0 || _states[^1] with { Since = 0 } != state with { Since = 0 })
        {
            _states.Add(state);
            Version++;
        }
    }

    /// <summary>Records an event that autopilot does not report.</summary>
    public void Add(PastEvent happened)
    {
        _settled.Add(happened);
        Version++;
    }

    /// <summary>
    /// Merges the leader's event list, which every reply contains in full. A new leader starts with an empty list, so the
    /// previous leader's events are retained.
    /// </summary>
    /// <param name="told">All events of the leader.</param>
    /// <param name="clockShift">The offset in milliseconds from the leader's clock to this server's.</param>
    public void Merge(IReadOnlyList<PastAutopilotEvent> told, long clockShift)
    {
        if (_told.Count == told.Count && (told.Count == 0 || _told[^1] == told[^1]))
        {
            return;
        }

        if (_told.Count > 0 && !told.Contains(_told[^1]))
        {
            _settled.AddRange(_told.Select(Settle));
        }

        (_told, _clockShift) = (told, clockShift);
        Version++;
    }

    /// <summary>Evicts items older than an hour, and the oldest items beyond the size limits.</summary>
    public void Forget(long now)
    {
        // Keep the state that was in effect an hour ago, although it began earlier.
        int old = Math.Max(_states.FindLastIndex(state => state.Since <= now - SpanMax), _states.Count - StatesMax);
        if (old > 0)
        {
            _states.RemoveRange(0, old);
        }

        _settled.RemoveAll(past => past.Time < now - SpanMax);
        if (_settled.Count > EventsMax)
        {
            _settled.RemoveRange(0, _settled.Count - EventsMax);
        }
    }

    private PastEvent Settle(PastAutopilotEvent told) => new(
        (told.Time.UnixNanos / 1_000_000) + _clockShift,
        AutopilotExplanationBody.KindText(told.Kind),
        told.Server.ToString(),
        told.Text);
}
