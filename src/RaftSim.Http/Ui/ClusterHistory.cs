using RaftSim.Autopilot;
using RaftSim.Http.Bodies;

namespace RaftSim.Http.Ui;

/// <summary>The cluster's state from a point in time onward.</summary>
/// <param name="Since">The start, in Unix milliseconds.</param>
/// <param name="State">One of <see cref="Unknown"/>, <see cref="Leaderless"/> and <see cref="HasLeader"/>.</param>
/// <param name="FailureTolerance">How many voters could fail.</param>
/// <param name="Healthy">Whether every server was healthy.</param>
internal sealed record HistoryState(long Since, string State, int FailureTolerance = 0, bool Healthy = false)
{
    /// <summary>The period was not observed, or the polled server did not respond.</summary>
    public const string Unknown = "unknown";

    /// <summary>There was no leader.</summary>
    public const string Leaderless = "leaderless";

    /// <summary>There was a leader.</summary>
    public const string HasLeader = "led";
}

/// <summary>An event in the cluster's history.</summary>
/// <param name="Time">The time, in Unix milliseconds.</param>
/// <param name="Kind">
/// From autopilot: <c>health</c>, <c>action</c>, <c>refusal</c>. From the poller: <c>leader</c>, <c>member</c>.
/// </param>
/// <param name="Server">The ID of the affected server; empty for a cluster-wide event.</param>
/// <param name="Text">A one-line description.</param>
internal sealed record HistoryEvent(long Time, string Kind, string Server, string Text);

/// <summary>
/// The cluster's states and events of the last hour, kept for pages that are opened later. Bounded: the oldest items are evicted
/// first.
/// </summary>
internal sealed class ClusterHistory
{
    /// <summary>One hour.</summary>
    public const long RetentionMs = 3_600_000;

    /// <summary>The maximum number of states.</summary>
    public const int StatesMax = 720;

    /// <summary>The maximum number of events.</summary>
    public const int EventsMax = 400;

    private readonly List<HistoryState> _states = [];
    private readonly List<HistoryEvent> _events = [];
    private IReadOnlyList<PastAutopilotEvent> _leaderEvents = [];
    private long _clockOffset;

    /// <summary>Incremented whenever a state or event is added.</summary>
    public int Version { get; private set; }

    /// <summary>The states, the oldest first. Each lasted until the next one.</summary>
    public IReadOnlyList<HistoryState> States => _states;

    /// <summary>The events, the oldest first.</summary>
    public IReadOnlyList<HistoryEvent> Events =>
        [.. _events.Concat(_leaderEvents.Select(ToHistoryEvent)).OrderBy(static entry => entry.Time).TakeLast(EventsMax)];

    /// <summary>Records the cluster's state if it has changed.</summary>
    public void Add(HistoryState state)
    {
        bool isUnchanged = _states is [.., var last] && last == (state with { Since = last.Since });
        if (!isUnchanged)
        {
            _states.Add(state);
            Version++;
        }
    }

    /// <summary>Records an event that autopilot does not report.</summary>
    public void Add(HistoryEvent entry)
    {
        _events.Add(entry);
        Version++;
    }

    /// <summary>
    /// Merges the leader's event list, which every reply contains in full. A new leader starts with an empty list, so the
    /// previous leader's events are retained.
    /// </summary>
    /// <param name="reported">All events of the leader.</param>
    /// <param name="clockOffset">The offset in milliseconds from the leader's clock to this server's.</param>
    public void Merge(IReadOnlyList<PastAutopilotEvent> reported, long clockOffset)
    {
        if (_leaderEvents.Count == reported.Count && (reported.Count == 0 || _leaderEvents[^1] == reported[^1]))
        {
            return;
        }

        if (_leaderEvents.Count > 0 && !reported.Contains(_leaderEvents[^1]))
        {
            _events.AddRange(_leaderEvents.Select(ToHistoryEvent));
        }

        _leaderEvents = reported;
        _clockOffset = clockOffset;
        Version++;
    }

    /// <summary>Evicts items older than an hour, and the oldest items beyond the size limits.</summary>
    public void Trim(long now)
    {
        // Keep the state that was in effect an hour ago, although it began earlier.
        int expired = Math.Max(_states.FindLastIndex(state => state.Since <= now - RetentionMs), _states.Count - StatesMax);
        if (expired > 0)
        {
            _states.RemoveRange(0, expired);
        }

        _events.RemoveAll(entry => entry.Time < now - RetentionMs);
        if (_events.Count > EventsMax)
        {
            _events.RemoveRange(0, _events.Count - EventsMax);
        }
    }

    private HistoryEvent ToHistoryEvent(PastAutopilotEvent reported) => new(
        (reported.Time.UnixNanos / 1_000_000) + _clockOffset,
        AutopilotExplanationBody.KindText(reported.Kind),
        reported.Server.ToString(),
        reported.Text);
}
