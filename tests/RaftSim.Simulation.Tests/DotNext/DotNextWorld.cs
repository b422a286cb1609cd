namespace RaftSim.Simulation.Tests.DotNext;

/// <summary>Creates the small worlds of DotNext servers that the tests of the mechanism use.</summary>
internal static class DotNextWorld
{
    public static SimOptions Options { get; } = new() { Engine = SimEngine.DotNext };

    /// <summary>Returns a world that has a leader.</summary>
    public static SimWorld WithLeader(int servers, SimOptions? options = null, ulong seed = 1)
    {
        SimWorld world = new(seed, servers, options ?? Options);
        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(20)));
        return world;
    }

    /// <summary>Returns the process in which a server's engine runs.</summary>
    public static SimProcess ProcessOf(this SimWorld world, int server) => world.Parts.At(server).Engine!.Process;

    /// <summary>Runs code in the process of a server, and returns the violation that it causes.</summary>
    public static Violation ViolationOf(Action code)
    {
        SimWorld world = WithLeader(servers: 1);
        world.ProcessOf(0).Post(code);
        return Assert.Throws<SimulationFailedException>(() => world.RunFor(Duration.Seconds(1))).Result!.Violation!;
    }
}
