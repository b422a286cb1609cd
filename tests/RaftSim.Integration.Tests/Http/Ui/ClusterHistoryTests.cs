using RaftSim.Autopilot;
using RaftSim.Http.Ui;

namespace RaftSim.Integration.Tests.Http.Ui;

/// <summary>What a server remembers for its page.</summary>
[Deterministic]
public sealed class ClusterHistoryTests
{
    private const long Hour = ClusterHistory.RetentionMs;

    // Only changes are recorded, so that a stable cluster takes no memory.
    [Fact]
    public void An_unchanged_state_is_recorded_once()
    {
        ClusterHistory past = new();
        past.Add(new HistoryState(1, HistoryState.HasLeader, 1, true));
        past.Add(new HistoryState(2, HistoryState.HasLeader, 1, true));
        past.Add(new HistoryState(3, HistoryState.Leaderless));
        Assert.Equal([1, 3], past.States.Select(state => state.Since));
    }

    [Fact]
    public void History_older_than_an_hour_is_dropped()
    {
        ClusterHistory past = new();
        past.Add(new HistoryState(0, HistoryState.HasLeader, 2));
        past.Add(new HistoryState(10, HistoryState.HasLeader, 1));
        past.Add(new HistoryState(Hour, HistoryState.HasLeader, 0));
        past.Add(new HistoryEvent(10, "leader", "", "old"));
        past.Add(new HistoryEvent(30, "leader", "", "new"));
        past.Trim(Hour + 20);
        Assert.Equal([10, Hour], past.States.Select(state => state.Since));
        Assert.Equal(["new"], past.Events.Select(happened => happened.Text));
    }

    // A cluster that changes all the time cannot exhaust the memory.
    [Fact]
    public void The_history_of_a_busy_hour_is_bounded()
    {
        ClusterHistory past = new();
        for (int i = 0; i < 5_000; i++)
        {
            past.Add(new HistoryState(i, HistoryState.HasLeader, i % 2));
            past.Add(new HistoryEvent(i, "leader", "", $"{i}"));
            past.Trim(i);
        }

        Assert.Equal(ClusterHistory.StatesMax, past.States.Count);
        Assert.Equal(ClusterHistory.EventsMax, past.Events.Count);
        Assert.Equal("4999", past.Events[^1].Text);
    }

    // A new leader does not know the events of the former one. The page keeps them, each once.
    [Fact]
    public void Events_of_a_former_leader_are_kept()
    {
        ClusterHistory past = new();
        past.Merge([Told(1, "a")], 0);
        past.Merge([Told(1, "a"), Told(2, "b")], 0);
        past.Merge([Told(5, "c")], 1_000);
        past.Merge([Told(5, "c"), Told(6, "d")], 1_000);
        Assert.Equal(["a", "b", "c", "d"], past.Events.Select(happened => happened.Text));
        Assert.Equal([1, 2, 1_005, 1_006], past.Events.Select(happened => happened.Time));
    }

    private static PastAutopilotEvent Told(int milliseconds, string text) =>
        new(new(milliseconds * 1_000_000L), AutopilotEventKind.Health, default, "", text);
}
