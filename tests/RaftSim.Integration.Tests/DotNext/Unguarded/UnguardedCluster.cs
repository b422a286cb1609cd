using System.Collections.Concurrent;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>DotNext's servers without any code of RaftSim, numbered from 1, and the links between them.</summary>
/// <param name="firstMembers">How many servers are members at first.</param>
internal sealed class UnguardedCluster(int firstMembers) : IAsyncDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly ConcurrentDictionary<int, UnguardedServer> _servers = new();
    private readonly ConcurrentDictionary<(int From, int To), MemoryLink> _links = new();

    public UnguardedServer this[int id] => _servers[id];

    public MemoryLink Link(int from, int to) =>
        _links.GetOrAdd((from, to), link => new(request => this[link.To].Listener.ServeAsync(request)));

    /// <summary>Starts the first members.</summary>
    public Task StartAsync() => Task.WhenAll(Enumerable.Range(1, firstMembers).Select(StartAsync));

    /// <summary>Starts a server with an empty log.</summary>
    public Task<UnguardedServer> StartAsync(int id) => OpenAsync(id, $"{id}");

    /// <summary>Replaces a server by one that has its files as they are now, without what an orderly stop would write.</summary>
    public async Task CrashAndRestartAsync(int id)
    {
        _directory.Copy($"{id}", $"{id}-restarted");
        await this[id].DisposeAsync();
        await OpenAsync(id, $"{id}-restarted");
    }

    /// <summary>Breaks all links from and to a server.</summary>
    public void Isolate(int id)
    {
        foreach (int other in _servers.Keys)
        {
            Link(id, other).Break();
            Link(other, id).Break();
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (UnguardedServer server in _servers.Values)
        {
            await server.DisposeAsync();
        }

        _directory.Dispose();
    }

    private async Task<UnguardedServer> OpenAsync(int id, string directory)
    {
        IEnumerable<int> members = id <= firstMembers ? Enumerable.Range(1, firstMembers) : [];
        UnguardedServer server = new(id, members, Path.Combine(_directory.Path, directory), to => Link(id, to));
        _servers[id] = server;
        await server.StartAsync();
        return server;
    }
}
