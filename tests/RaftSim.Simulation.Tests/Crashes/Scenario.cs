using RaftSim.Server;
using RaftSim.Simulation.Crashes;

namespace RaftSim.Simulation.Tests.Crashes;

/// <summary>A short script for a cluster. Every operation of every disk is a crash point.</summary>
/// <param name="Name">What it is about.</param>
/// <param name="Servers">How many servers there are.</param>
/// <param name="Play">What happens.</param>
internal sealed record Scenario(string Name, int Servers, Action<CrashDriver> Play)
{
    /// <summary>Changes the options of the servers.</summary>
    public Func<ServerOptions, ServerOptions>? Change { get; init; }

    /// <summary>What happens before, without crashes. Default: the cluster forms and has its first settings.</summary>
    public Action<CrashDriver> Before { get; init; } = stage =>
    {
        int leader = stage.Leader();
        stage.Await(() => stage.World.Node(leader).State.Autopilot is not null, "the first settings");
        stage.World.RunFor(Duration.Milliseconds(600));
    };

    /// <summary>Enumerates its crash points.</summary>
    public CrashEnumeration Enumerate(Action<SimWorld>? spoil = null) => new(
        () =>
        {
            CrashDriver stage = new(CrashDriver.Make(Servers, Change));
            Before(stage);
            return stage.World;
        },
        world =>
        {
            spoil?.Invoke(world);
            CrashDriver stage = new(world);
            Play(stage);
            stage.End();
        });

    public override string ToString() => Name;
}
