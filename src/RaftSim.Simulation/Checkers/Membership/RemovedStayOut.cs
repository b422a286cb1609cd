using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a server with a log returns after its removal only if an operator asks for that. Messages may be delayed, so both
/// ends are judged: a leader adds a server that is neither a member nor absent only on an announcement of an empty log or of an
/// operator's join. A server announces such a join only from the request until it knows of its admission.
/// </summary>
internal sealed class RemovedStayOut(SimWorld world) : IChecker
{
    private readonly PerServer<bool> _isAskedToJoin = new(static _ => false);

    // The senders that each leader may add, by the announcements since it last changed.
    private readonly PerServer<List<DiskId>> _admissible = new(static _ => []);

    /// <inheritdoc/>
    public string Name => "removed-stay-out";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request) => _isAskedToJoin[server] |= request is JoinRequest;

    /// <inheritdoc/>
    public void Stopped(int server) => _isAskedToJoin[server] = false;

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        if (envelope.Message.Body is not Announcement announcement)
        {
            return;
        }

        _isAskedToJoin[server] |= announcement.Intent == JoinIntent.Invites;
        if ((announcement.IsEmpty || announcement.IsOperatorJoin) && !_admissible[server].Contains(envelope.FromDisk))
        {
            _admissible[server].Add(envelope.FromDisk);
        }
    }

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        if (envelope.Message.Body is Announcement { IsOperatorJoin: true } && !_isAskedToJoin[server])
        {
            throw new ViolationException(Name, $"server {server} says that an operator has asked it to join, but none has");
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        int server = observation.Server;
        ref readonly RaftStatus now = ref observation.Now;
        if (now.Role == RaftRole.Leader && !observation.BecameLeader
            && now.ConfigurationIndex != observation.Before.ConfigurationIndex)
        {
            RequireAdmissible(server, observation.Before.Configuration, now.Configuration);
        }

        _admissible[server].Clear();
        if (_isAskedToJoin[server] && !now.Leader.IsNone && now.ConfigurationIndex <= now.Commit
            && now.Configuration.Contains(now.Self))
        {
            _isAskedToJoin[server] = world.At(server).PendingRequests.Exists(static sent => sent.Request is JoinRequest);
        }
    }

    private void RequireAdmissible(int leader, Configuration before, Configuration after)
    {
        foreach (ConfiguredServer server in after.Servers)
        {
            if (before.Contains(server.Id) || before.Absent.Any(absent => absent.Disk == server.Disk))
            {
                continue;
            }

            HasJudged = true;
            if (!_admissible[leader].Contains(server.Disk))
            {
                throw new ViolationException(
                    Name, $"server {leader} adds {server.Id}, which has a log and was removed, although no operator has asked");
            }
        }
    }
}
