using RaftSim.Autopilot;
using RaftSim.Http.Ui;

namespace RaftSim.Integration.Tests.Http.Ui;

/// <summary>What a server remembers for its page.</summary>
public sealed class PastHourTests
{
    private const long Hour = PastHour.SpanMax;

    // Only changes are noted, so that a calm day takes no memory.
    [Fact]
    public void An_unchanged_state_is_recorded_once()
    {
        PastHour past = new();
        past.Add(new PastState(1, PastState.Led, 1, true));
        past.Add(new PastState(2, PastState.Led, 1, true));
        past.Add(new PastState(3, PastState.Leaderless));
        Assert.Equal([1, 3], past.States.Select(state => state.Since));
    }

    [Fact]
    public void History_older_than_an_hour_is_dropped()
    {
        PastHour past = new();
        past.Add(new PastState(0, PastState.Led, 2));
        past.Add(new PastState(10, PastState.Led, 1));
        past.Add(new PastState(Hour, PastState.Led, 0));
        past.Add(new PastEvent(10, "leader", "", "old"));
        past.Add(new PastEvent(30, "leader", "", "new"));
        past.Forget(Hour + 20);
        Assert.Equal([10, Hour], past.States.Select(state => state.Since));
        Assert.Equal(["new"], past.Events.Select(happened => happened.Text));
    }

    // A cluster that is never at rest cannot fill the memory.
    [Fact]
    public void The_history_of_a_busy_hour_is_bounded()
    {
        PastHour past = new();
        for (int i = 0; i < 5_000; i++)
        {
            past.Add(new PastState(i, PastState.Led, i % 2));
            past.Add(new PastEvent(i, "leader", "", $"{i}"));
            past.Forget(i);
        }

        Assert.Equal(PastHour.StatesMax, past.States.Count);
        Assert.Equal(PastHour.EventsMax, past.Events.Count);
        Assert.Equal("4999", past.Events[^1].Text);
    }

    // A new leader does not know the events of the former one. The page keeps them, each once.
    [Fact]
    public void Events_of_a_former_leader_are_kept()
    {
        PastHour past = new();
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
