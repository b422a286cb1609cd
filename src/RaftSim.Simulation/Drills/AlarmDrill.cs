using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Wire;

namespace RaftSim.Simulation.Drills;

/// <summary>
/// Sets an alarm in an idle cluster. The leader must write the time every 5 s and when the alarm is due, and not much more often.
/// </summary>
internal sealed class AlarmDrill(SimWorld world) : Drill(world)
{
    // An old leader needs four at most. A new one writes the time more often, at gaps that grow by a quarter each time.
    private const int TicksMax = 30;

    private static readonly Duration _gapMax = Duration.Seconds(5);

    // For the messages, syncs and batches of the slowest world.
    private static readonly Duration _slack = Duration.Seconds(2);

    /// <inheritdoc/>
    public override string Name => Wakes.Name;

    protected override void Run(int leader)
    {
        Term term = World.Status(leader).Term;
        LogIndex set = World.Order.InLog(Write(leader, TallyServices.AlarmCommand).Index);
        TimeSpan? alarm = ServicesOf(leader).Alarm;

        // The leader allows for a fast clock, and may have a slow one.
        long drift = World.Options.DriftPpmMax;
        long allowed = World.At(leader).Options.ClockDriftPpmMax;
        Duration span = Duration.FromTimeSpan(TallyServices.LongAlarm);
        Duration bound = (span * (1_000_000 + allowed) / (1_000_000 - drift)) + _slack;
        bool isWoken = Await(() => !Leads() || ServicesOf(leader).Alarm != alarm, bound);
        if (Leads())
        {
            Require(isWoken, $"the state machine of server {leader} is not woken within {bound.Rounded()} of a wish for {span}");
            RequireTicks(leader, set);
        }

        bool Leads() => World.Leader == leader && World.Status(leader).Term == term;
    }

    private void RequireTicks(int leader, LogIndex set)
    {
        SimServer server = World.At(leader);
        Duration last = Duration.Zero;
        int ticks = 0;
        for (LogIndex index = set; index <= server.Status.LastIndex; index = index.Next)
        {
            if (server.Log.EntryAt(index) is { Kind: EntryKind.Command } entry
                && WireCodec.DecodeCommand(entry.Payload) is { Clock.Nanos: > 0 } command)
            {
                Require(last == Duration.Zero || command.Clock - last <= _gapMax + _slack,
                    $"server {leader} has not written the time for {(command.Clock - last).Rounded()} before index {index}");
                last = command.Clock;
                ticks += command is TickCommand ? 1 : 0;
            }
        }

        Require(ticks <= TicksMax, $"server {leader} has written the time {ticks} times for one alarm after index {set}");
    }
}
