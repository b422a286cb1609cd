using RaftSim.Autopilot;
using RaftSim.Http.Bodies;

namespace RaftSim.Http.Ui;

/// <summary>How the cluster was from a moment on. Times are milliseconds since 1970.</summary>
/// <param name="Since">From when.</param>
/// <param name="State">What was known: <see cref="Unknown"/>, <see cref="Leaderless"/> or <see cref="Led"/>.</param>
/// <param name="FailureTolerance">How many voters could fail.</param>
/// <param name="Healthy">Whether every server was healthy.</param>
internal sealed record PastState(long Since, string State, int FailureTolerance = 0, bool Healthy = false)
{
    /// <summary>The time was not observed, or the asked server did not answer.</summary>
    public const string Unknown = "unknown";

    /// <summary>There was no leader.</summary>
    public const string Leaderless = "leaderless";

    /// <summary>There was a leader.</summary>
    public const string Led = "led";
}

/// <summary>Something that happened.</summary>
/// <param name="Time">When, in milliseconds since 1970.</param>
/// <param name="Kind">Of autopilot: <c>health</c>, <c>action</c>, <c>refusal</c>. Of the page itself: <c>leader</c>.</param>
/// <param name="Server">The id of the server that it is about; empty if it is about the cluster.</param>
/// <param name="Text">What happened, in one line.</param>
internal sealed record PastEvent(long Time, string Kind, string Server, string Text);

/// <summary>
/// What a server remembers of the last hour, so that a page that is opened later can show it. Bounded: when too much happens,
/// the oldest is forgotten first.
/// </summary>
internal sealed class PastHour
{
    /// <summary>An hour.</summary>
    public const long SpanMax = 3_600_000;

    /// <summary>Most states.</summary>
    public const int StatesMax = 720;

    /// <summary>Most events.</summary>
    public const int EventsMax = 400;

    private readonly List<PastState> _states = [];
    private readonly List<PastEvent> _settled = [];
    private IReadOnlyList<PastAutopilotEvent> _told = [];
    private long _clockShift;

    /// <summary>Changes with the content.</summary>
    public int Version { get; private set; }

    /// <summary>The states, the oldest first. Each lasted until the next one.</summary>
    public IReadOnlyList<PastState> States => _states;

    /// <summary>The events, the oldest first.</summary>
    public IReadOnlyList<PastEvent> Events =>
        [.. _settled.Concat(_told.Select(Settle)).OrderBy(static past => past.Time).TakeLast(EventsMax)];

    /// <summary>Notes how the cluster is from now on, if that is new.</summary>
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
    /// Takes over the events of a leader, of which each answer has all. Another leader begins with none: those of the former one
    /// are kept.
    /// </summary>
    /// <param name="told">All events of the leader.</param>
    /// <param name="clockShift">What to add to its times, in milliseconds, to get those of this server.</param>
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

    /// <summary>Forgets what is older than an hour, and the oldest of what is too much.</summary>
    public void Forget(long now)
    {
        // The state of the moment an hour ago began before it.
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
