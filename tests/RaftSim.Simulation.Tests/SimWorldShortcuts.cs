using RaftSim.Server;

namespace RaftSim.Simulation.Tests;

/// <summary>The members of <see cref="SimWorld.Parts"/> that most tests need.</summary>
internal static class SimWorldShortcuts
{
    public static SimServer At(this SimWorld world, int number) => world.Parts.At(number);

    public static ServerNode Node(this SimWorld world, int server) => world.Parts.Node(server);

    public static ServerAddress AddressOf(this SimWorld world, int server) => world.Parts.AddressOf(server);

    public static DiskId DiskOf(this SimWorld world, int server) => world.Parts.DiskOf(server);

    public static bool IsPresent(this SimWorld world, int server) => world.Parts.IsPresent(server);

    public static void RequireLogs(this SimWorld world) => world.Parts.Observer.RequireLogs();

    extension(SimWorld world)
    {
        public SimServer[] Servers => world.Parts.Servers;
    }
}
