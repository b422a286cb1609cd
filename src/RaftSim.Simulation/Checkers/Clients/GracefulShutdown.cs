using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks graceful shutdown. A server stops only on request or after leaving the cluster, and then within an election
/// timeout. A leader in contact with another voter starts a leadership transfer. Until the timeout, it waits for the next
/// leader, and any server waits for the client replies that it can still obtain. Source: docs/internals/RAFT.md.
/// </summary>
/// <param name="world">The world.</param>
/// <param name="contacts">The last contacts of each server.</param>
/// <param name="isAccepted">Returns whether a request has reached its server, and no longer waits for a batch.</param>
internal sealed class GracefulShutdown(
    IReadOnlyWorld world, PerServer<LastContactTracker> contacts, Func<ulong, bool> isAccepted) : IReplyChecker
{
    private readonly PerServer<PendingShutdown?> _shutdowns = new(_ => null);

    /// <inheritdoc/>
    public string Name => "orderly-stops";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>Records that a server has to stop.</summary>
    public void Begin(int server, MonoTime now) => _shutdowns[server] ??= new PendingShutdown(now);

    /// <inheritdoc/>
    public string? CheckDelivered(TrackedCall call, ServerReply reply)
    {
        if (reply is DoneReply)
        {
            Begin(call.Server.Number, call.Now);
        }

        return null;
    }

    /// <inheritdoc/>
    public void Stopped(int server) => _shutdowns[server] = null;

    /// <summary>Checks, after a step, that the server is right to keep running or to stop.</summary>
    public void AfterStep(SimServer server)
    {
        bool isStopping = server.Node!.IsReadyToStop;
        string? error = _shutdowns[server.Number] switch
        {
            { } shutdown => ShutdownError(server, shutdown, isStopping),
            null => isStopping ? "stops without being asked" : null,
        };
        if (error is not null)
        {
            throw new ViolationException(Name, $"server {server.Number} {error}");
        }
    }

    private string? ShutdownError(SimServer server, PendingShutdown shutdown, bool isStopping)
    {
        HasJudged = true;
        MonoTime now = server.TimeAt(world.Now.Nanos);
        Duration timeout = server.Options.ElectionTimeout;
        if (now - shutdown.Since >= timeout)
        {
            return isStopping ? null : $"still runs {(now - shutdown.Since).Rounded()} after it had to stop";
        }

        if (shutdown.IsRecording)
        {
            return null;
        }

        // A server that records its stop serves nothing more.
        shutdown.IsRecording = server.Node!.IsRecordingStop;
        isStopping |= shutdown.IsRecording;
        RaftStatus status = server.Node.Consensus?.Status ?? SharedStatus.Unknown.Value;
        bool leads = status.Role == RaftRole.Leader;
        if (leads && shutdown.LeaderTerm != status.Term)
        {
            shutdown.LeaderTerm = status.Term;
            shutdown.HasSuccessor = contacts[server.Number].HasSuccessor(status, timeout, now);
            if (shutdown.HasSuccessor && status.TransferTarget.IsNone)
            {
                return "has to stop and is in contact with another voter, but does not transfer leadership";
            }
        }

        if (isStopping && shutdown.HasSuccessor && (leads || status.Leader.IsNone))
        {
            return "stops before its successor leads, although there is time left";
        }

        bool canReply = leads ? ReferenceRules.VoterCount(status.Configuration) == 1 : !status.Leader.IsNone;
        SimRequest? pending = isStopping && canReply
            ? server.PendingRequests.Find(open => open.Request is not WaitRequest && isAccepted(open.Id))
            : null;
        return pending is null ? null : $"stops before it has replied to request {pending.Id}, although there is time left";
    }

    private sealed class PendingShutdown(MonoTime since)
    {
        public MonoTime Since => since;

        /// <summary>The last term that the server has led since the shutdown began.</summary>
        public Term LeaderTerm { get; set; }

        public bool HasSuccessor { get; set; }

        public bool IsRecording { get; set; }
    }
}
