using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks graceful stops. A server stops only if it was asked to or has left, and then within an election timeout. A leader
/// that is in contact with another voter begins a transfer. Until the time is up, it waits for the next leader, and a server
/// waits for the replies that it can still get for its callers. Source: docs/RAFT.md.
/// </summary>
/// <param name="world">The world.</param>
/// <param name="voices">What each server has heard.</param>
/// <param name="isTaken">Returns whether a request has reached its server, and no longer waits for a batch.</param>
internal sealed class OrderlyStops(SimWorld world, PerServer<Voices> voices, Func<ulong, bool> isTaken) : IJudge
{
    private readonly PerServer<Stop?> _stops = new(_ => null);

    /// <inheritdoc/>
    public string Name => "orderly-stops";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>Records that a server has to stop.</summary>
    public void Begin(int server, MonoTime now) => _stops[server] ??= new Stop(now);

    /// <inheritdoc/>
    public string? Delivered(TakenRequest taken, ServerReply reply)
    {
        if (reply is DoneReply)
        {
            Begin(taken.Server.Number, taken.Now);
        }

        return null;
    }

    /// <inheritdoc/>
    public void Stopped(int server) => _stops[server] = null;

    /// <summary>Judges whether a server goes on or stops after a step.</summary>
    public void Stepped(SimServer server)
    {
        bool ends = server.Node!.IsReadyToStop;
        string? objection = _stops[server.Number] is { } stop ? WhyWrong(server, stop, ends) : null;
        objection ??= ends && _stops[server.Number] is null ? "stops without being asked" : null;
        if (objection is not null)
        {
            throw new ViolationException(Name, $"server {server.Number} {objection}");
        }
    }

    private string? WhyWrong(SimServer server, Stop stop, bool ends)
    {
        HasJudged = true;
        (MonoTime now, Duration timeout) = (server.TimeAt(world.Timeline.Now), server.Options.ElectionTimeout);
        if (now - stop.Since >= timeout)
        {
            return ends ? null : $"still runs {(now - stop.Since).Rounded()} after it had to stop";
        }

        RaftStatus status = server.Node!.Raft?.Status ?? SimWorld.Unknown;
        bool leads = status.Role == RaftRole.Leader;
        if (leads && stop.Led != status.Term)
        {
            (stop.Led, stop.HasSuccessor) = (status.Term, voices[server.Number].HasSuccessor(status, timeout, now));
            if (stop.HasSuccessor && status.TransferTarget.IsNone)
            {
                return "has to stop and is in contact with another voter, but does not transfer leadership";
            }
        }

        if (ends && stop.HasSuccessor && (leads || status.Leader.IsNone))
        {
            return "stops before its successor leads, although there is time left";
        }

        bool canAnswer = leads ? Rulebook.Voters(status.Configuration) == 1 : !status.Leader.IsNone;
        return ends && canAnswer && server.Open.Find(open => open.Request is not WaitRequest && isTaken(open.Id)) is { } left
            ? $"stops before it has answered request {left.Id}, although there is time left"
            : null;
    }

    private sealed class Stop(MonoTime since)
    {
        public MonoTime Since => since;

        /// <summary>The last term that the server has led since then.</summary>
        public Term Led { get; set; }

        public bool HasSuccessor { get; set; }
    }
}
