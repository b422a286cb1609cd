using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>
/// Clones: servers that start from a copy of another's data directory and run beside the original, as a cloned VM does. They are
/// numbered after all others. Faults, clients and liveness checkers skip them.
/// </summary>
internal sealed class Clones(World world)
{
    // The number is limited because checkers keep data for each clone.
    private const int ClonesMax = 8;

    private readonly List<SimServer> _clones = [];

    /// <summary>All clones, including those that were stopped.</summary>
    public IReadOnlyList<SimServer> All => _clones;

    /// <inheritdoc cref="SimWorld.CopyDisk"/>
    public int StartClone(int server, bool isInPlace = false)
    {
        Rule.RequireServer(server, world.Servers.Length, nameof(server));
        if (_clones.Count == ClonesMax)
        {
            throw new InvalidOperationException($"a world has at most {ClonesMax} clones");
        }

        SimServer original = world.Servers[server];
        int number = world.SlotCount;
        ServerAddress address = new($"copy{_clones.Count + 1}:4647");
        ListedPeer self = new($"s{number}", address);
        ServerOptions options = original.Options with
        {
            Address = address,
            Peers = isInPlace || original.Options.Join.Count > 0
                ? [.. original.Options.Peers.Select(peer => peer.Address == original.Options.Address ? self : peer)]
                : [.. original.Options.Peers, self],
        };
        SimServer copy = world.Processes.NewServer(number, options);
        copy.Code.IsNewInstalled = original.Code.RunsNew;
        _clones.Add(copy);
        world.Network.Connect(address);
        world.Record?.AddClone(number);
        Draw draw = Draw.Of(world.Seed, RandomStream.Disk).At(server).At(Disks.DiskKey.Clone).At(number);
        copy.Disk.CloneFrom(original.Disk, draw.Stream());
        copy.PendingLoss = original.PendingLoss;
        world.StateDirectories.CloneStateDirectory(original, copy);
        world.Faults.Increment(FaultKind.CopiedDisk);
        world.Log(copy, $"is a copy of s{server} at {address}", summary: $"is made of s{server}'s disk");
        world.Restart(number);
        return number;
    }

    /// <inheritdoc cref="SimWorld.EndCopy"/>
    public void StopClone(int copy)
    {
        if (!world.IsClone(world.ServerOf(copy, nameof(copy)).Number))
        {
            throw new ArgumentException($"server {copy} is not a clone", nameof(copy));
        }

        if (world.IsPresent(copy))
        {
            world.Membership.Retire(copy);
        }
    }

    /// <summary>Stops all clones permanently.</summary>
    public void StopClones()
    {
        foreach (SimServer copy in _clones)
        {
            StopClone(copy.Number);
        }
    }

    /// <summary>
    /// Returns whether another clone can run beside a server. A clone whose peer list has half of the voters or fewer, and itself
    /// in place of its original, could not be distinguished from a server that has moved.
    /// </summary>
    public bool CanClone(int server, bool isInPlace) => _clones.Count < ClonesMax
        && world.IsPresent(server)
        && world.Servers[server].PendingLoss == PendingDiskLoss.None
        && world.Servers[server].StateDirectory is not { CanBeCloned: false }
        && world.Servers[server].Status.Configuration.VoterCount > (isInPlace ? 2 : 1);

    public bool IsCloneAt(ServerAddress address)
    {
        foreach (SimServer copy in _clones)
        {
            if (copy.Options.Address == address)
            {
                return true;
            }
        }

        return false;
    }

    // Stops a clone when a configuration contains its address. Otherwise the clone would become the server, and the
    // original its clone.
    public void StopConfiguredClones(in ServerObservation observation)
    {
        if (_clones.Count == 0 || (observation.Changes & RaftChanges.Configuration) == RaftChanges.None)
        {
            return;
        }

        foreach (ConfiguredServer member in observation.Now.Configuration.Servers)
        {
            foreach (SimServer copy in _clones)
            {
                if (copy.Options.Address == member.Address)
                {
                    StopClone(copy.Number);
                }
            }
        }
    }
}
