using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// Simulates HTTP API clients that issue the same read. <see cref="ReadRounds{TServer, TRound}"/> coalesces their requests, and
/// some of them cancel. All servers share one instance, as in a single process, so that reads of different servers interact, too.
/// </summary>
internal sealed class SharedReaders(SimWorld world, ServerRequest question)
{
    private const int NextRoundPart = 0;

    private static readonly Duration _givesUpAfter = Duration.Milliseconds(2);

    private readonly ReadRounds<SimServer, Round> _rounds = new(static server => new Round(server));

    /// <summary>Adds a client that reads from a server.</summary>
    public void Read(Draw draw, int server)
    {
        Round round = _rounds.Join(world.At(server), out bool isFirst);
        if (isFirst)
        {
            Send(round, draw);
        }

        if (draw.PerMille(ReaderKey.GivesUp, 200))
        {
            world.Callers.After(draw.Around(ReaderKey.GivesUpAfter, _givesUpAfter), () => Leave(round));
        }
    }

    private void Send(Round round, Draw draw)
    {
        round.Draw = draw;
        world.Callers.After(ReadLimits.Patience, () => Pass(round));

        round.Request = world.Calls.CallAsProgram(round.Server.Number, question with { }, _ =>
        {
            round.IsAnswered = true;
            Pass(round);
        });
    }

    private void Leave(Round round)
    {
        if (round.IsAnswered)
        {
            return;
        }

        if (_rounds.Leave(round) && round.Request is { } request)
        {
            world.Callers.Hosts[request.Server].End(request);
            Pass(round);
        }
    }

    // Schedules the next round once this one has completed or timed out.
    private void Pass(Round round)
    {
        if (round.IsPassed)
        {
            return;
        }

        round.IsPassed = true;
        world.Callers.After(round.Draw.Between(ReaderKey.Gathering, Duration.Zero, ReadLimits.GatherMax), () =>
        {
            if (_rounds.Next() is { } next)
            {
                Send(next, round.Draw.At(NextRoundPart));
            }
        });
    }

    private sealed class Round(SimServer server) : ReadRound<SimServer>(server)
    {
        public Draw Draw { get; set; }

        public SimRequest? Request { get; set; }

        public bool IsAnswered { get; set; }

        public bool IsPassed { get; set; }
    }

    // Draw keys for one client and the round that it sends.
    private static class ReaderKey
    {
        public const ushort GivesUp = 1;
        public const ushort GivesUpAfter = 2;
        public const ushort Gathering = 3;
    }
}
