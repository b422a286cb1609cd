using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Creates steady clusters from scenario lines, and reads autopilot's plans.</summary>
internal static class PolicyWorlds
{
    public static SimWorld Start(string lines, ulong seed = 1, Func<int, ServerOptions, ServerOptions>? adjust = null)
    {
        SimScenario scenario = SimScenario.Parse(lines.Replace(';', '\n'));
        SimOptions options = scenario.Cluster.Options(scenario.ServerCount);
        SimWorld world = new(seed, scenario.ServerCount, options with { Configure = Configure });
        world.RunFor(Duration.Seconds(90));
        return world;

        ServerOptions Configure(int server, ServerOptions defaults)
        {
            ServerOptions described = options.Configure!(server, defaults);
            return adjust?.Invoke(server, described) ?? described;
        }
    }

    public static string OutlookOf(this SimWorld world, ServerId server)
    {
        SimRequest request = world.Request(world.AwaitLeader(), new GetAutopilotExplanationRequest());
        world.Await(() => request.IsOver, "autopilot explains");
        var reply = Assert.IsType<AutopilotExplanationReply>(request.Reply);
        return reply.Explanation.Servers.Single(one => one.Id == server).Outlook;
    }

    public static void TransferTo(this SimWorld world, int server)
    {
        SimRequest request = world.Request(server, new TransferLeadershipRequest(world.Status(server).Self.Value, null));
        world.Await(() => request.IsOver, "the transfer ends");
        Assert.IsType<TransferLeadershipReply>(request.Reply);
    }
}
