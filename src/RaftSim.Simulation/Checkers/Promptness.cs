using System.Text;
using RaftSim.Raft;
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

    // Among more servers, there may be no moment without a message.
    private const int QuietServersMax = 15;

    // The latest term whose leader has begun a transfer.
    private Term _transferredIn;

    /// <inheritdoc/>
    public string Name => "promptness";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if ((observation.Changes & RaftChanges.Transfer) != RaftChanges.None && !observation.Now.TransferTarget.IsNone
            && observation.Now.Term > _transferredIn)
        {
            _transferredIn = observation.Now.Term;
        }
    }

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

        if (usual < bound && world is { IsTally: true, ServerCount: <= QuietServersMax, Leader: int leader }
            && world.At(leader).Options.ReadLease)
        {
            RequireLease(world.At(leader));
        }
    }

    // A leader with a lease asks no other server. It has none if it has tried to hand over in its term.
    private void RequireLease(SimServer leader)
    {
        Term term = leader.Status.Term;
        for (int tries = 0; tries < Tries; tries++)
        {
            if (world.Leader != leader.Number || leader.Status.Term != term || _transferredIn >= term)
            {
                return;
            }

            long delivered = world.Network.Delivered;
            SimRequest request = world.Call(leader.Number, new QueryRequest(NextNumber(), Stale: false));
            world.RunUntil(() => request.IsOver, leader.Options.RequestTimeout);
            if (request.Reply is not QueryReply || world.Network.Delivered == delivered)
            {
                return;
            }

            world.RunFor(leader.Options.HeartbeatInterval / 3);
        }

        world.Fail(Name, $"in a calm cluster with leases, server {leader.Number} asked the others for {Tries} queries in a row");
    }

    private byte[] NextNumber() => Encoding.UTF8.GetBytes($"prompt {world.Requests.Count}");

    private void Require(SimServer server, string what, Duration bound, Func<byte[], ServerRequest> make)
    {
        for (int tries = 0; tries < Tries; tries++)
        {
            SimRequest request = world.Call(server.Number, make(NextNumber()));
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
