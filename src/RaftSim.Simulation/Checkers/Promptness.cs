using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a calm cluster answers as fast as its network and disks allow. A step that is forgotten is usually made up for
/// at the next heartbeat, so no other checker notices it, but every caller does.
/// </summary>
internal sealed class Promptness(SimWorld world) : IFinalCheck
{
    // Delays are random, so one prompt answer is enough. Each try follows the one before at once: if that one waited for a
    // heartbeat, this one waits for almost a whole interval.
    private const int Tries = 30;

    /// <inheritdoc/>
    public string Name => "promptness";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>Writes and reads through every server of a world that has recovered.</summary>
    public void Finish()
    {
        SimOptions options = world.Options;
        Duration usual = ((options.Network.DelayMin + options.Network.DelayMean) * 6) + (options.Disk.SyncMax * 2)
            + (options.ApplyMean * 2) + (options.StepMean * 12) + Duration.Milliseconds(5);
        Duration bound = world.Servers[0].Options.HeartbeatInterval / 2;
        foreach (SimServer server in world.Servers.ToArray().Where(server => usual < bound && server.IsUp))
        {
            Require(server, "command", bound, number => new ProposeRequest(number));
            Require(server, "query", bound, number => new QueryRequest(number, Stale: false));
        }
    }

    private void Require(SimServer server, string what, Duration bound, Func<byte[], ServerRequest> make)
    {
        for (int tries = 0; tries < Tries; tries++)
        {
            SimRequest request = world.Call(server.Number, make(Encoding.UTF8.GetBytes($"prompt {world.Requests.Count}")));
            if (!world.RunUntil(() => request.IsOver, server.Options.RequestTimeout) || request.Reply is null or ErrorReply)
            {
                return;
            }

            HasJudged = true;
            if (tries > 0 && world.Now - request.AskedAt < bound)
            {
                return;
            }
        }

        world.Fail(
            Name, $"in a calm cluster, {Tries} times in a row a {what} through server {server.Number} took {bound} or more");
    }
}
