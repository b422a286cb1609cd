namespace RaftSim.Simulation.Ending;

/// <summary>Schedules a state machine wake-up (an alarm) in an idle cluster, and requires that it fires on time.</summary>
internal sealed class AlarmCheck(World world) : ServiceCheck(world)
{
    // Allows for the messages, syncs and batches of the slowest world.
    private static readonly Duration _slack = Duration.Seconds(2);

    /// <inheritdoc/>
    public override string Name => WakeUpCheck.Name;

    protected override void Run(int leader)
    {
        Term term = World.Status(leader).Term;
        Write(leader, TallyServices.AlarmCommand);
        TimeSpan? alarm = ServicesOf(leader).Alarm;

        // The leader allows for a fast clock, and may have a slow one.
        long drift = World.Options.DriftPpmMax;
        long allowed = World.At(leader).Options.ClockDriftPpmMax;
        Duration span = Duration.FromTimeSpan(TallyServices.LongAlarm);
        Duration bound = (span * (1_000_000 + allowed) / (1_000_000 - drift)) + _slack;
        bool hasFired = Await(() => !Leads() || ServicesOf(leader).Alarm != alarm, bound);
        if (Leads())
        {
            Require(hasFired, $"the state machine of server {leader} is not woken within {bound.Rounded()} by a timer of {span}");
        }

        bool Leads() => World.Leader == leader && World.Status(leader).Term == term;
    }
}
