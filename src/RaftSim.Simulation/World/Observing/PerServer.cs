namespace RaftSim.Simulation;

/// <summary>The data that a checker keeps for each server, by the server's number. Entries are created lazily.</summary>
/// <typeparam name="T">The data for one server.</typeparam>
/// <param name="create">Creates the data for a server, given its number.</param>
internal sealed class PerServer<T>(Func<int, T> create)
{
    private T[] _items = [];

    /// <summary>The data for a server.</summary>
    public T this[int server]
    {
        get => (server < _items.Length ? _items : GrowTo(server))[server];
        set => (server < _items.Length ? _items : GrowTo(server))[server] = value;
    }

    private T[] GrowTo(int server) =>
        _items = [.. _items, .. Enumerable.Range(_items.Length, server + 1 - _items.Length).Select(create)];
}
