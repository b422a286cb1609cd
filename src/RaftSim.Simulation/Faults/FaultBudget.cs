using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Keeps faults within what the protocol guarantees to survive. A majority of every configuration that any server knows must
/// remain, without the disks that are lost permanently, the servers that autopilot may be about to remove, and the removals that
/// operators have requested. The budget is computed again each time, so it shrinks with the configuration.
/// </summary>
/// <param name="world">The world into which the faults are injected.</param>
/// <param name="ignoresSuspects">
/// Whether servers may be lost while others seem dead. This loses nothing that is committed, but autopilot may then
/// remove one server too many for the others to go on. Such a world need not recover.
/// </param>
internal sealed class FaultBudget(World world, bool ignoresSuspects)
{
    // How long a server may still be treated as dead after it was unresponsive.
    private static readonly Duration _suspectPeriod = Duration.Seconds(5);

    // How long a removal with an unknown outcome may still take effect: as long as its request can be in flight.
    private static readonly Duration _removalWindow = Duration.Seconds(30);

    private readonly List<SimRequest> _removals = [];

    /// <summary>Records that an operator has requested a removal.</summary>
    public void RecordRemoval(SimRequest request) => _removals.Add(request);

    /// <summary>Returns whether the disk of a server may be lost, now or at its next crash.</summary>
    public bool CanLoseDisk(int server) => Allows([server], PendingRemovals()) && !IsLastPeerWithLog(server);

    /// <summary>Returns whether one more server may be removed now.</summary>
    public bool CanRemove() => Allows([], PendingRemovals() + 1);

    /// <summary>
    /// Returns whether servers may return at new addresses while the others keep running. Their votes do not count
    /// until a leader has recorded the new addresses.
    /// </summary>
    public bool CanMove(ReadOnlySpan<int> servers) => Allows(servers, PendingRemovals());

    /// <summary>
    /// Returns whether the servers that stay at their configured addresses are no quorum of any configuration.
    /// </summary>
    public static bool LeavesNoQuorum(World world, int[] moved)
    {
        foreach ((_, Configuration configuration) in KnownConfigurations(world))
        {
            int remaining = 0;
            foreach (ConfiguredServer member in configuration.Servers)
            {
                bool remains = OwnerOf(world, member.Disk) is { } owner && owner.Options.Address == member.Address
                    && !moved.Contains(owner.Number);
                if (member.Suffrage == Suffrage.Voter && remains)
                {
                    remaining++;
                }
            }

            if (configuration.VoterCount > 0 && remaining >= configuration.Quorum)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns the configuration that each server uses, and any later one in its log, with their indexes.</summary>
    public static IEnumerable<(LogIndex Index, Configuration Configuration)> KnownConfigurations(World world)
    {
        foreach (SimServer server in world.Servers)
        {
            LogIndex used = server.Status.ConfigurationIndex;
            yield return (used, server.Status.Configuration);
            if (world.Options.Engine.LatestConfiguration(server) is var latest && latest.Index != used)
            {
                yield return latest;
            }
        }
    }

    // Servers whose initial peers are only each other bootstrap a new cluster when all of them are empty. They cannot know of the
    // servers that joined later. A peer list names the first servers of the world, and a new disk comes with their current
    // addresses.
    private bool IsLastPeerWithLog(int server)
    {
        ServerOptions options = world.Servers[server].Options;
        return !options.WaitToJoin && options.Join.Count == 0
            && !world.Servers.Take(options.Peers.Count).Any(peer => peer.Number != server && KeepsLog(peer));
    }

    private static bool KeepsLog(SimServer server) =>
        server is { PendingLoss: PendingDiskLoss.None, DiskId.IsNone: false } && server.Status.DurableIndex > LogIndex.Zero;

    private bool Allows(ReadOnlySpan<int> losing, int removals)
    {
        // Before anything is committed, the first configuration may be known to a single server. If its disk is wiped, the others
        // may form another cluster, which is correct. But a world checks only one cluster and would report a fork.
        if (world.Committed == LogIndex.Zero)
        {
            return false;
        }

        foreach ((_, Configuration configuration) in KnownConfigurations(world))
        {
            if (configuration.VoterCount == 0)
            {
                continue;
            }

            (int lost, int suspect) = Count(configuration, losing);
            int voters = Math.Min(configuration.VoterCount, world.Membership.MinVoters);
            int remaining = voters - suspect - removals;
            if (2 * lost >= remaining)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Returns whether every configuration that may be in force has a majority that can vote after these servers have moved.
    /// Without one, the cluster correctly stays unavailable.
    /// </summary>
    public bool IsRecoverable(params int[] moved)
    {
        LogIndex newest = world.Servers.Where(server => server.Status.Commit == world.Committed)
            .Select(server => server.Status.ConfigurationIndex).DefaultIfEmpty().Max();
        return KnownConfigurations(world).All(known => known.Index < newest || HasMajority(known.Configuration, moved));
    }

    private bool HasMajority(Configuration configuration, int[] moved)
    {
        int lost = 0;
        foreach (ConfiguredServer member in configuration.Servers)
        {
            SimServer? owner = OwnerOf(world, member.Disk);
            bool keepsAddress = owner is not null && owner.Options.Address == member.Address && !moved.Contains(owner.Number);
            bool isAvailable = owner is { PendingLoss: PendingDiskLoss.None, Presence: Presence.Present }
                && (keepsAddress || HasOwnConfigEntry(owner, member));
            if (member.Suffrage == Suffrage.Voter && !isAvailable)
            {
                lost++;
            }
        }

        return configuration.VoterCount == 0 || 2 * lost < configuration.VoterCount;
    }

    // Other servers recognise a server at a new address by its log. Until the log has the entry that added the server,
    // it has no vote there.
    private static bool HasOwnConfigEntry(SimServer server, in ConfiguredServer member) =>
        server.Status.DurableIndex >= server.Status.ConfigurationIndex
        && server.Status.Configuration.TryFind(member.Id, out ConfiguredServer own) && own.AddedAt == member.AddedAt;

    private (int Lost, int Suspect) Count(Configuration configuration, ReadOnlySpan<int> losing)
    {
        int lost = 0;
        int suspect = 0;
        foreach (ConfiguredServer member in configuration.Servers)
        {
            SimServer? owner = OwnerOf(world, member.Disk);
            if (owner is { Presence: Presence.Removed } && member.Suffrage == Suffrage.NonVoter)
            {
                // This server was retired after its demotion, so nothing depends on it.
            }
            else if (owner is not { Presence: Presence.Present, PendingLoss: PendingDiskLoss.None }
                || losing.Contains(owner.Number)
                || owner.Options.Address != member.Address)
            {
                lost++;
            }
            else if (!ignoresSuspects && MaySeemDead(owner))
            {
                suspect++;
            }
        }

        return (lost, suspect);
    }

    // Returns whether a server is down, unreachable or slow, or was so a moment ago.
    private bool MaySeemDead(SimServer server) => !server.IsUp
        || world.Network.IsPartitioned(server.Number)
        || server.DiskSlowdown > 1
        || server.Impairments > 0
        || server.DisturbedAt + _suspectPeriod.Nanos > world.Timeline.Now;

    private static SimServer? OwnerOf(World world, DiskId disk)
    {
        foreach (SimServer server in world.Servers)
        {
            if (server.DiskId == disk)
            {
                return server;
            }
        }

        return null;
    }

    private int PendingRemovals()
    {
        int pending = 0;
        foreach (SimRequest removal in _removals)
        {
            bool isPending = removal.Reply is null or ErrorReply { Kind: ServerErrorKind.OutcomeUnknown };
            if (isPending && removal.AskedAt + _removalWindow > world.Now)
            {
                pending++;
            }
        }

        return pending;
    }
}
