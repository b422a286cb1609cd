using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>
/// Injects faults into any transport, for its messages and its streams. Wrap the transport of every server, and then change the
/// links between them. Faults accumulate until <see cref="Heal"/>. Thread-safe.
/// </summary>
/// <example>
/// Create one network and one <see cref="LoopbackHub"/> for the cluster, and set the transport in the options of every server:
/// <code>
/// FaultyNetwork network = new();
/// LoopbackHub hub = new();
/// options.Transport = received => network.Wrap(options.Address, hub.Connect(options.Address, received));
///
/// network.Partition(new ServerAddress("s1"), new ServerAddress("s2"));
/// network.Link(new("s3"), new("s4")).Latency = TimeSpan.FromMilliseconds(50);
/// network.Heal();
/// </code>
/// </example>
/// <param name="seed">Decides which messages are lost.</param>
public sealed class FaultyNetwork(ulong seed = 0)
{
    private readonly Lock _gate = new();
    private readonly Prng _random = new(seed);
    private readonly Dictionary<(ServerAddress From, ServerAddress To), FaultyLink> _links = [];

    // They also apply to servers that appear later.
    private readonly List<HashSet<ServerAddress>> _partitions = [];

    /// <summary>Called on the sender's thread with its address, after it has sent a message.</summary>
    internal Action<ServerAddress, Envelope>? Sent { get; set; }

    /// <summary>Returns one direction of the connection between two servers.</summary>
    public FaultyLink Link(ServerAddress from, ServerAddress to)
    {
        lock (_gate)
        {
            if (!_links.TryGetValue((from, to), out FaultyLink? link))
            {
                link = new(_random.Derive((ulong)_links.Count));
                _links[(from, to)] = link;
                BlockIfPartitioned(from, to, link);
            }

            return link;
        }
    }

    /// <summary>Returns a transport that sends through another one, and owns it. It supports streams if that one does.</summary>
    /// <param name="address">The address of the server that uses the transport.</param>
    /// <param name="transport">The transport.</param>
    public ITransport Wrap(ServerAddress address, ITransport transport)
    {
        ArgumentNullException.ThrowIfNull(transport);
        return transport is IStreamTransport streams
            ? new FaultyStreamTransport(this, address, streams)
            : new FaultyTransport(this, address, transport);
    }

    /// <summary>Blocks both directions between some servers and all others. With one server, it isolates that.</summary>
    public void Partition(params IEnumerable<ServerAddress> group)
    {
        lock (_gate)
        {
            _partitions.Add([.. group]);
            foreach (((ServerAddress from, ServerAddress to), FaultyLink link) in _links)
            {
                BlockIfPartitioned(from, to, link);
            }
        }
    }

    /// <summary>Ends all partitions, and heals every link.</summary>
    public void Heal()
    {
        lock (_gate)
        {
            _partitions.Clear();
            foreach (FaultyLink link in _links.Values)
            {
                link.Heal();
            }
        }
    }

    private void BlockIfPartitioned(ServerAddress from, ServerAddress to, FaultyLink link)
    {
        if (_partitions.Exists(group => group.Contains(from) != group.Contains(to)))
        {
            link.Block();
        }
    }
}
