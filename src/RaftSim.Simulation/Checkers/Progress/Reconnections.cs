using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a leader and a server of its configuration hear from each other again within five election timeouts after the
/// connection between them heals. This holds for voters and non-voters, whatever the other servers do. A server that runs at
/// another address than configured must wait until the leader is sure that it does not run on a cloned data directory. The
/// liveness checks cover whether such a server is ever admitted.
/// </summary>
/// <param name="world">The world.</param>
internal sealed class Reconnections(IReadOnlyWorld world) : IBuiltInChecker
{
    // The number of pairs grows quadratically.
    private const int ServersMax = 15;
    private const int ElectionTimeouts = 5;
    private static readonly Duration _pollInterval = Duration.Milliseconds(100);

    private readonly int _count = world.ServerCount;
    private readonly long[] _connectedSince = new long[world.ServerCount];
    private readonly long[] _heardAt = new long[world.ServerCount * world.ServerCount];
    private (int Server, Term Term) _leader = (-1, default);
    private long _nextPollAt;

    /// <inheritdoc/>
    public string Name => "reconnections";

    /// <inheritdoc/>
    public bool ObservesClones => false;

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    private bool IsApplicable => _count <= ServersMax && !world.Network.IsRuleInEffect
        && world.Network.Options is { DropPerMille: <= 12, SlowPerMille: <= 8, CorruptPerMille: <= 1 };

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners) => listeners.TimeAdvanced += Poll;

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        if (_count > ServersMax)
        {
            return;
        }

        foreach (SimServer other in world.Servers)
        {
            if (other.DiskId == envelope.FromDisk)
            {
                _heardAt[(server * _count) + other.Number] = world.Now.Nanos;
                return;
            }
        }
    }

    /// <summary>
    /// Checks the leader, if the poll interval has elapsed. Must be called before anything happens at <paramref name="now"/>.
    /// </summary>
    public void Poll(long now)
    {
        if (!IsApplicable)
        {
            // The bound starts again when messages are no longer dropped.
            _leader.Server = -1;
            return;
        }

        if (now < _nextPollAt)
        {
            return;
        }

        _nextPollAt = now + _pollInterval.Nanos;
        if (world.Leader is not int number)
        {
            _leader.Server = -1;
            return;
        }

        SimServer leader = world.Servers[number];
        if (_leader != (number, leader.Status.Term))
        {
            _leader = (number, leader.Status.Term);
            Array.Fill(_connectedSince, now);
        }

        foreach (SimServer other in world.Servers)
        {
            if (other != leader)
            {
                Poll(leader, other, now);
            }
        }
    }

    private void Poll(SimServer leader, SimServer other, long now)
    {
        ref long since = ref _connectedSince[other.Number];
        bool isConnected = IsFaultFree(leader, now) && IsFaultFree(other, now) && IsMember(leader, other)
            && IsLinkHealthy(leader.Number, other.Number) && IsLinkHealthy(other.Number, leader.Number);
        since = isConnected ? Math.Max(since, Math.Max(leader.DisturbedAt, other.DisturbedAt)) : now;
        long heard = Math.Min(
            _heardAt[(leader.Number * _count) + other.Number], _heardAt[(other.Number * _count) + leader.Number]);
        Duration bound = leader.Options.ElectionTimeout * ElectionTimeouts;
        HasJudged |= now - since >= bound.Nanos;
        if (now - Math.Max(since, heard) >= bound.Nanos)
        {
            throw new ViolationException(Name, $"server {leader.Number} leads and could reach server {other.Number} both ways "
                + $"for {bound.Rounded()}, but they have not heard from each other");
        }
    }

    private bool IsLinkHealthy(int from, int to) => !world.Network.IsBlocked(from, to) && !world.Network.IsSlow(from, to);

    // A leader sends nothing to a non-voter until it knows that its admission is committed. After a restart, it may not know yet.
    private static bool IsMember(SimServer leader, SimServer other) =>
        leader.Status.Configuration.TryFind(other.Status.Self, out ConfiguredServer member) && member.Disk == other.DiskId
        && member.Address == other.Options.Address
        && (member.Suffrage == Suffrage.Voter || member.AddedAt <= leader.Status.Commit);

    private static bool IsFaultFree(SimServer server, long now) => server is
        {
            IsUp: true, IsObserved: true, GrayFailures: 0, DiskSlowdown: 1, PendingLoss: PendingDiskLoss.None,
                Disk.IsFull: false,
        }
        && server.StepMean == Duration.Zero && server.DiskStall == Duration.Zero && server.DisturbedAt <= now;
}
