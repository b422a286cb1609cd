namespace RaftSim.Simulation.Ending;

/// <summary>Checks, after the faults, that a state machine's scheduled wake-up fires without any client activity.</summary>
internal static class WakeUpCheck
{
    /// <summary>The name of the checker.</summary>
    public const string Name = TallyServices.WakeInvariantName;

    // A wake-up that is scheduled later than this is not awaited.
    private const long HorizonTicks = 30 * TimeSpan.TicksPerSecond;

    private static readonly Duration _timeout = Duration.Seconds(90);

    /// <summary>Lets the world run until the leader's state machine has had its wake-up, if that is due soon.</summary>
    public static void Require(World world)
    {
        if (world.Leader is not int leader || world.At(leader).Apply?.Machine.WakeAt is not { } due
            || due.Ticks > world.Node(leader).State.Clock.ToTimeSpan().Ticks + HorizonTicks)
        {
            return;
        }

        if (!world.RunUntil(() => world.At(leader).Apply?.Machine.WakeAt != due, _timeout))
        {
            world.Fail(Name, $"the state machine of server {leader} still wants to be woken at {due} after {_timeout} without "
                + "faults: either Wake was not called, or it did not move WakeAt on");
        }
    }
}
