using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// The counterpart of <see cref="StepDownChecker"/> for DotNext. A leader steps down when a response has a higher term
/// (dissertation §3.3), and when no majority responds (§6.2). The time in which it was paused or slow does not count.
/// </summary>
internal sealed class LeadersStepDown(IReadOnlyWorld world, LoggedMembers members) : IBuiltInChecker
{
    // DESIGN.md promises two election timeouts. The third is for the tasks and iterations that follow.
    private const int SilentTimeoutsMax = 3;

    private readonly PerServer<Leadership?> _leaders = new(static _ => null);

    public string Name => "leaders-resign";

    public bool ObservesClones => false;

    public bool? HasJudged { get; private set; } = false;

    public void Subscribe(WorldListeners listeners) => listeners.SteppedWithoutChange += Check;

    public void Stopped(int server) => _leaders[server] = null;

    public void Observe(in ServerObservation observation)
    {
        if (observation.BecameLeader || observation.Now.Role != RaftRole.Leader)
        {
            _leaders[observation.Server] = observation.BecameLeader ? new(observation.Now.Term, world.Now.Nanos) : null;
        }
    }

    public void Received(int server, in Envelope envelope)
    {
        ref readonly RaftMessage message = ref envelope.Message.Raft;
        if (_leaders[server] is { } leader && message.Kind == RaftMessageKind.AppendReply)
        {
            leader.RespondedAt[envelope.FromDisk] = world.Now.Nanos;
            leader.DeposedAt ??= message.Term > leader.Term ? world.Now.Nanos : null;
        }
    }

    private void Check(SimServer server)
    {
        long now = world.Now.Nanos;
        if (world.IsClone(server.Number) || _leaders[server.Number] is not { } leader || now < leader.NextCheckAt)
        {
            return;
        }

        MonoTime clock = server.TimeAt(now);
        Duration timeout = server.Options.ElectionTimeout;
        leader.NextCheckAt = now + (timeout / 4).Nanos;
        if (server.GrayFailures > 0 || server.PausedUntil > leader.UndisturbedSince)
        {
            leader.UndisturbedSince = now;
        }

        HasJudged = true;
        if (leader.DeposedAt is long deposedAt && HasPassed(deposedAt, timeout))
        {
            throw new ViolationException(
                Name, $"server {server.Number} still leads term {leader.Term}, {timeout} after a response with a higher term");
        }

        Duration silence = timeout * SilentTimeoutsMax;
        if (!members.HasMajority(server.Number, server.Log.LastIndex, Responds))
        {
            throw new ViolationException(
                Name, $"server {server.Number} still leads term {leader.Term}, although no majority has responded for {silence}");
        }

        bool Responds(DiskId disk) => disk == server.DiskId || !HasPassed(leader.RespondedAt.GetValueOrDefault(disk), silence);

        bool HasPassed(long since, Duration span) => clock - server.Clock.At(Math.Max(since, leader.UndisturbedSince)) > span;
    }

    // All times are the world's.
    private sealed class Leadership(Term term, long electedAt)
    {
        public Term Term => term;

        public Dictionary<DiskId, long> RespondedAt { get; } = [];

        public long UndisturbedSince { get; set; } = electedAt;

        public long? DeposedAt { get; set; }

        public long NextCheckAt { get; set; }
    }
}
