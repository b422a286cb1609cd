using FsCheck;
using FsCheck.Fluent;

namespace RaftSim.Simulation.Tests;

public sealed class TimelineTests
{
    [Fact]
    public void Events_come_in_order_of_time_and_then_of_scheduling() =>
        Prop.ForAll(Gen.Choose(0, 50).ListOf().ToArbitrary(), times =>
        {
            Timeline timeline = new();
            foreach ((int slot, int time) in times.Index())
            {
                timeline.Schedule(time, SimEventKind.Deliver, slot: slot);
            }

            foreach ((int slot, int time) in times.Index().OrderBy(static scheduled => scheduled.Item))
            {
                Assert.True(timeline.TryAdvance(50, out SimEvent next));
                Assert.Equal((time, slot), (next.Time, next.Slot));
            }

            Assert.False(timeline.TryAdvance(50, out _));
        }).Check(Property.Config);

    [Fact]
    public void Time_moves_to_the_next_event_and_then_to_the_limit()
    {
        Timeline timeline = new();
        timeline.Schedule(30, SimEventKind.Deliver);
        timeline.Schedule(10, SimEventKind.Disk);
        Assert.True(timeline.TryAdvance(20, out SimEvent first));
        Assert.Equal((SimEventKind.Disk, 10L), (first.Kind, timeline.Now));
        timeline.Schedule(5, SimEventKind.Applied);
        Assert.True(timeline.TryAdvance(20, out SimEvent late));
        Assert.Equal((SimEventKind.Applied, 10L), (late.Kind, timeline.Now));
        Assert.False(timeline.TryAdvance(20, out _));
        Assert.Equal(20, timeline.Now);
    }
}
