using RaftSim.Runtime;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>A <see cref="FaultyNetwork"/> for the servers of a <see cref="LocalCluster"/>, by their positions from 0.</summary>
internal sealed class NumberedNetwork
{
    private readonly LoopbackHub _hub = new() { EncodesMessages = true };
    private readonly FaultyNetwork _network = new();

    public FaultyLink this[int from, int to] => _network.Link(AddressOf(from), AddressOf(to));

    public static ServerAddress AddressOf(int server) => new($"s{server + 1}:1");

    public static int NumberOf(LocalServer server) => NumberOf(server.Name);

    /// <summary>Configures the links between the first three servers.</summary>
    public void ForEachLink(Action<FaultyLink> configure)
    {
        for (int link = 0; link < 9; link++)
        {
            configure(this[link / 3, link % 3]);
        }
    }

    public void Isolate(int server) => _network.Partition(AddressOf(server));

    public void Heal() => _network.Heal();

    /// <summary>Connects the server with these options.</summary>
    public void Attach(RaftServerOptions options)
    {
        ServerAddress address = options.Address = AddressOf(NumberOf(options.Name));
        options.Transport = received => _network.Wrap(address, _hub.Connect(address, received));
    }

    private static int NumberOf(string name) => name[1] - '1';
}
