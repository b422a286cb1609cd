using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// Simulates HTTP API clients that issue the same read. <see cref="ReadRounds{TServer, TRound}"/> coalesces their requests, and
/// some of them cancel. All servers share one instance, as in a single process, so that reads of different servers interact, too.
/// </summary>
internal sealed class SharedReaders(World world, ServerRequest query)
{
    // The sub-stream of a round's draw for the next round.
    private const int NextRoundPart = 0;

    private static readonly Duration _cancelDelay = Duration.Milliseconds(2);

    // On a busy machine, the next round waits for the requests that have already arrived.
    private static readonly Duration _roundDelayMax = Duration.Milliseconds(1);

    private readonly ReadRounds<SimServer, SimReadRound> _rounds = new(static server => new SimReadRound(server));

    /// <summary>Adds a client that reads from a server.</summary>
    public void Read(Draw draw, int server)
    {
        SimReadRound round = _rounds.Join(world.At(server), out bool isFirst);
        if (isFirst)
        {
            Send(round, draw);
        }

        if (draw.PerMille(ReaderKey.Cancels, 200))
        {
            world.Clients.After(draw.Around(ReaderKey.CancelDelay, _cancelDelay), () => Leave(round));
        }
    }

    private void Send(SimReadRound round, Draw draw)
    {
        round.Draw = draw;
        world.Clients.After(ReadLimits.PreviousRoundTimeout, () => ScheduleNextRound(round));

        round.Request = world.Calls.CallAsClient(round.Server.Number, query with { }, _ =>
        {
            round.HasReply = true;
            ScheduleNextRound(round);
        });
    }

    private void Leave(SimReadRound round)
    {
        if (round.HasReply)
        {
            return;
        }

        if (_rounds.Leave(round) && round.Request is { } request)
        {
            world.Clients.Hosts[request.Server].StopWaiting(request);
            ScheduleNextRound(round);
        }
    }

    // Schedules the next round once this one has completed or timed out.
    private void ScheduleNextRound(SimReadRound round)
    {
        if (round.IsNextScheduled)
        {
            return;
        }

        round.IsNextScheduled = true;
        world.Clients.After(round.Draw.Between(ReaderKey.BatchDelay, Duration.Zero, _roundDelayMax), () =>
        {
            if (_rounds.Next() is { } next)
            {
                Send(next, round.Draw.At(NextRoundPart));
            }
        });
    }

    private sealed class SimReadRound(SimServer server) : ReadRound<SimServer>(server)
    {
        public Draw Draw { get; set; }

        public SimRequest? Request { get; set; }

        public bool HasReply { get; set; }

        public bool IsNextScheduled { get; set; }
    }

    // Draw keys for one client and the round that it sends.
    private static class ReaderKey
    {
        public const ushort Cancels = 1;
        public const ushort CancelDelay = 2;
        public const ushort BatchDelay = 3;
    }
}
