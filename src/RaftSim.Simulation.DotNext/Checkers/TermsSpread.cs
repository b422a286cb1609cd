using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// Checks that a voter without a leader adopts the term of a server that responds to it, if that is at least two above its own.
/// DotNext refuses its pre-votes until then, and ignores the term in that refusal.
/// </summary>
internal sealed class TermsSpread(IReadOnlyWorld world) : IBuiltInChecker
{
    // DotNext ignores other terms until its own timeout has passed, which is at most two election timeouts.
    private const int TimeoutsMax = 3;

    // When each server first and last got such a response, without a gap.
    private readonly PerServer<(MonoTime First, MonoTime Last)?> _behind = new(static _ => null);

    public string Name => "terms-spread";

    public bool ObservesClones => false;

    public bool? HasJudged { get; private set; } = false;

    public void Stopped(int server) => _behind[server] = null;

    public void Observe(in ServerObservation observation)
    {
        if (observation.Now.Term != observation.Before.Term || !observation.Now.Leader.IsNone)
        {
            _behind[observation.Server] = null;
        }
    }

    public void Received(int server, in Envelope envelope)
    {
        SimServer receiver = world.At(server);
        if (envelope.Message.Raft.Kind != RaftMessageKind.HeartbeatReply || !receiver.Status.Leader.IsNone
            || !MustAdopt(receiver, envelope))
        {
            return;
        }

        HasJudged = true;
        MonoTime now = receiver.TimeAt(world.Now.Nanos);
        Duration timeout = receiver.Options.ElectionTimeout;
        MonoTime first = _behind[server] is var (since, last) && now - last < timeout / 2 ? since : now;
        _behind[server] = (first, now);
        if (now - first > timeout * TimeoutsMax)
        {
            throw new ViolationException(Name, $"server {server} stays in term {receiver.Status.Term} without a leader, although "
                + $"{envelope.From} has responded from a term that is at least two higher for {(now - first).Rounded()}");
        }
    }

    // The term of a recovery comes only with its members. DotNext cannot change its term while it waits for the disk.
    private bool MustAdopt(SimServer receiver, Envelope response)
    {
        RaftStatus own = receiver.Status;
        return receiver is { GrayFailures: 0, Disk: { InFlight: 0, IsFull: false } } && own.Term > Term.Zero
            && own.Configuration.IsVoter(own.Self) && response.ToDisk == receiver.DiskId
            && own.Configuration.TryFind(response.From, out ConfiguredServer member) && member.Address == response.FromAddress
            && Array.Find(world.Servers, server => server.DiskId == member.Disk && server.IsObserved) is { } responder
            && responder.Status.Term > own.Term.Next && !RecoveryTerms.SpansRecovery(own.Term, responder.Status.Term);
    }
}
