using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks graceful shutdown. A server stops only on request or after leaving the cluster, and then within an election
/// timeout. A leader in contact with another voter starts a leadership transfer. Until the timeout, it waits for the next
/// leader, and any server waits for the client replies that it can still obtain. Source: docs/RAFT.md.
/// </summary>
/// <param name="world">The world.</param>
/// <param name="voices">The last contacts of each server.</param>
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

    /// <summary>Checks, after a step, that the server is right to keep running or to stop.</summary>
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
            ? $"stops before it has replied to request {left.Id}, although there is time left"
            : null;
    }

    private sealed class Stop(MonoTime since)
    {
        public MonoTime Since => since;

        /// <summary>The last term that the server has led since the shutdown began.</summary>
        public Term Led { get; set; }

        public bool HasSuccessor { get; set; }
    }
}
