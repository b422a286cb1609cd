using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a server with a log returns after its removal only if an operator asks for that. A leader adds a server that is
/// neither a member nor absent only on an announcement of an empty log, or if a join request has been open since the removal.
/// </summary>
internal sealed class RemovedStayOut(IReadOnlyWorld world) : IChecker
{
    private readonly List<int> _askedToJoin = [];

    // The senders that have announced an empty log to each server since it last changed.
    private readonly PerServer<List<DiskId>> _empty = new(static _ => []);

    // The steps at which each server was removed on purpose, and at which a join request was last open.
    private readonly Lookup<DiskId, long> _removedAt = new();
    private long _joinOpenAt = -1;
    private long _step;

    /// <inheritdoc/>
    public string Name => "removed-stay-out";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        if (request is JoinRequest)
        {
            _askedToJoin.Add(server);
        }
    }

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        if (envelope.Message.Body is Announcement { IsEmpty: true } && !_empty[server].Contains(envelope.FromDisk))
        {
            _empty[server].Add(envelope.FromDisk);
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        int server = observation.Server;
        _step++;
        if (_askedToJoin.Count > 0)
        {
            _joinOpenAt = _step;
            _askedToJoin.RemoveAll(asked => !world.At(asked).PendingRequests.Exists(static sent => sent.Request is JoinRequest));
        }

        ref readonly RaftStatus now = ref observation.Now;
        if (observation.HasChangedConfiguration)
        {
            RecordRemovals(observation.Before.Configuration, now.Configuration);
            RequireAdmissible(server, observation.Before.Configuration, now.Configuration);
        }

        _empty[server].Clear();
    }

    private static bool IsKnown(Configuration configuration, ConfiguredServer server) =>
        configuration.Contains(server.Id) || configuration.Absent.Any(absent => absent.Disk == server.Disk);

    private void RecordRemovals(Configuration before, Configuration after)
    {
        foreach (ConfiguredServer server in before.Servers)
        {
            if (!IsKnown(after, server))
            {
                _removedAt.Add(server.Disk, _step);
            }
        }
    }

    private void RequireAdmissible(int leader, Configuration before, Configuration after)
    {
        foreach (ConfiguredServer server in after.Servers)
        {
            if (IsKnown(before, server))
            {
                continue;
            }

            HasJudged = true;
            _removedAt.TryTake(server.Disk, out long removedAt);
            if (!_empty[leader].Contains(server.Disk) && _joinOpenAt < removedAt)
            {
                throw new ViolationException(
                    Name, $"server {leader} adds {server.Id}, which has a log and was removed, although no operator has asked");
            }
        }
    }
}
