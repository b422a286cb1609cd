using RaftSim.Server;

namespace RaftSim.Simulation.Services;

/// <summary>Runs a recovered world until the servers that follow its leader meet a condition of the user.</summary>
internal static class EventualCheck
{
    private static readonly Duration _interval = Duration.Milliseconds(20);

    public static void Require(World world, EventualCondition eventual)
    {
        Duration end = world.Now + eventual.Limit;
        string name = eventual.Condition.Name;
        while (Evaluate(() => eventual.FindFailing(Machines())) is { } failing)
        {
            if (world.Now >= end)
            {
                world.Fail(name, eventual.DescribeFailure(failing));
            }

            world.RunFor(_interval);
        }

        // A server that was not admitted again has an old state.
        IEnumerable<IStateMachine> Machines() =>
            from server in world.Servers
            where server.IsUp && (world.Leader is not int leader || server.Status.Leader == world.Status(leader).Self)
            select server.Apply!.Machine;

        // A condition may use the assertions of a test framework.
        IStateMachine? Evaluate(Func<IStateMachine?> find)
        {
            try
            {
                return find();
            }
            catch (Exception exception) when (exception is not OutOfMemoryException)
            {
                world.Fail(name, $"it threw {exception}");
                throw;
            }
        }
    }
}
