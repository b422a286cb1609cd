using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.States;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation;

// Copies of data folders that run beside their originals, as when a running machine is cloned. They are extra servers
// with numbers after all others. Faults, callers and the rules of liveness skip them.
public sealed partial class SimWorld
{
    // The number is limited because checkers keep data for each copy.
    private const int CopiesMax = 8;

    private readonly List<SimServer> _copies = [];
    private readonly Listeners _listenersOfCopies;

    /// <summary>
    /// The number of servers that have a number: those of the cluster, then the copies, including those that are gone.
    /// </summary>
    internal int PlaceCount => _servers.Length + _copies.Count;

    /// <summary>
    /// Copies a server's disk, as a copy of a running machine would, and starts the copy as an additional server at an
    /// address of its own, while the original keeps running. The copy has the server's id and the identity of its disk.
    /// It runs until <see cref="EndCopy"/> or <see cref="Settle"/>. If the original is silent for too long, a leader
    /// may accept the copy in its place; then the operator takes the copy away. Throws
    /// <see cref="InvalidOperationException"/> for the ninth copy of a world.
    /// </summary>
    /// <param name="server">The original, up or down.</param>
    /// <param name="isInPlace">
    /// Whether the copy's address replaces that of the original in the copy's list of servers. Default: the list has
    /// both.
    /// </param>
    /// <returns>
    /// The copy's number, from <see cref="ServerCount"/> on, for <see cref="Crash"/>, <see cref="Request"/> and other
    /// methods.
    /// </returns>
    public int CopyDisk(int server, bool isInPlace = false)
    {
        Rule.RequireServer(server, _servers.Length, nameof(server));
        if (_copies.Count == CopiesMax)
        {
            throw new InvalidOperationException($"a world has at most {CopiesMax} copies");
        }

        SimServer original = _servers[server];
        int number = PlaceCount;
        ServerAddress address = new($"copy{_copies.Count + 1}:4647");
        ListedPeer own = new($"s{number}", address);
        ServerOptions options = original.Options with
        {
            Address = address,
            Peers = isInPlace || original.Options.Join.Count > 0
                ? [.. original.Options.Peers.Select(peer => peer.Address == original.Options.Address ? own : peer)]
                : [.. original.Options.Peers, own],
        };
        SimServer copy = NewServer(number, options);
        copy.Code.IsNewInstalled = original.Code.RunsNew;
        _copies.Add(copy);
        Network.Connect(address);
        Record?.Joined(number);
        Draw draw = Draw.Of(Seed, Concern.Disk).At(server).At(DiskKey.Copy).At(number);
        copy.Disk.CopyFrom(original.Disk, draw.Stream());
        CopyStateFolder(original, copy);
        _faults.Fired(FaultKind.CopiedDisk);
        Say(copy, $"is a copy of s{server} at {address}");
        Restart(number);
        return number;
    }

    /// <summary>Takes a copy away for good. Does nothing if it is gone already.</summary>
    /// <param name="copy">
    /// The number that <see cref="CopyDisk"/> returned. For others, <see cref="ArgumentException"/> is thrown.
    /// </param>
    public void EndCopy(int copy)
    {
        if (!IsCopy(ServerOf(copy, nameof(copy)).Number))
        {
            throw new ArgumentException($"server {copy} is not a copy", nameof(copy));
        }

        if (IsHere(copy))
        {
            Retire(copy);
        }
    }

    /// <summary>Takes all copies away for good.</summary>
    internal void EndCopies()
    {
        foreach (SimServer copy in _copies)
        {
            EndCopy(copy.Number);
        }
    }

    /// <summary>
    /// Returns whether one more copy can run beside a server. A copy that lists half of the voters or fewer, and itself
    /// in place of its original, could not be distinguished from a server that has moved.
    /// </summary>
    internal bool MayCopy(int server, bool isInPlace) => _copies.Count < CopiesMax
        && IsHere(server)
        && _servers[server].Doom == PendingDiskLoss.None
        && _servers[server].StateFolder is not { CanBeCopied: false }
        && _servers[server].Status.Configuration.VoterCount > (isInPlace ? 2 : 1);

    /// <summary>Returns a server or a copy, by its number.</summary>
    internal SimServer At(int number) => number < _servers.Length ? _servers[number] : _copies[number - _servers.Length];

    /// <summary>Returns whether a number is that of a copy.</summary>
    internal bool IsCopy(int number) => number >= _servers.Length;

    private bool IsCopy(ServerAddress address)
    {
        foreach (SimServer copy in _copies)
        {
            if (copy.Options.Address == address)
            {
                return true;
            }
        }

        return false;
    }

    // Returns whether a checker observes copies, too. Checkers that find servers by id or disk do not. So nothing that
    // a copy says can form a majority for them, and a leader that counts a copy is detected.
    private static bool SeesCopies(IChecker checker) =>
        checker is not (ServerRegistry or CommittedOnQuorum or ElectedByMajority or ElectionsBegin or StateWatch or TimeKeeper
            or VotesOwed or CommitsOwed or RepliesOwed or Reconnections);

    private Listeners ListenersTo(SimServer server) => IsCopy(server.Number) ? _listenersOfCopies : _listeners;

    // Ends a copy when a configuration contains its address. Otherwise the copy would become the server, and the
    // original its copy.
    private void EndAdopted(in ServerObservation seen)
    {
        if (_copies.Count == 0 || (seen.Changes & RaftChanges.Configuration) == RaftChanges.None)
        {
            return;
        }

        foreach (ConfiguredServer member in seen.Now.Configuration.Servers)
        {
            foreach (SimServer copy in _copies)
            {
                if (copy.Options.Address == member.Address)
                {
                    EndCopy(copy.Number);
                }
            }
        }
    }
}
