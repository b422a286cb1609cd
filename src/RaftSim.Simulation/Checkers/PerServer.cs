namespace RaftSim.Simulation.Checkers;

/// <summary>The data that a checker keeps for each server, by the server's number. Entries are created lazily.</summary>
/// <typeparam name="T">The data for one server.</typeparam>
/// <param name="make">Creates the data for a server, given its number.</param>
internal sealed class PerServer<T>(Func<int, T> make)
{
    private T[] _kept = [];

    /// <summary>The data for a server.</summary>
    public T this[int server]
    {
        get => (server < _kept.Length ? _kept : GrowTo(server))[server];
        set => (server < _kept.Length ? _kept : GrowTo(server))[server] = value;
    }

    private T[] GrowTo(int server) =>
        _kept = [.. _kept, .. Enumerable.Range(_kept.Length, server + 1 - _kept.Length).Select(make)];
}
