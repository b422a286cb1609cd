namespace RaftSim.Race;

/// <summary>A cluster of three processes that takes part in the race.</summary>
internal interface IContender : IAsyncDisposable
{
    /// <summary>The name in the results.</summary>
    string Name { get; }

    /// <summary>The ways in which callers can write through a member, by name.</summary>
    IReadOnlyList<(string Way, Func<int, int, TimeSpan, Task<Load>> Measure)> Ways { get; }

    /// <summary>The ways in which callers can make linearizable reads through a member, by name.</summary>
    IReadOnlyList<(string Way, Func<int, int, TimeSpan, Task<Load>> Measure)> ReadWays { get; }

    /// <summary>Starts all members. Returns when one of them leads.</summary>
    Task StartAsync();

    /// <summary>Returns the number of the member that leads, or -1 if there is no leader.</summary>
    Task<int> LeaderAsync();

    /// <summary>Writes one value through a member over gRPC. Returns when the write is committed; throws if it fails.</summary>
    Task WriteAsync(int member, CancellationToken cancellation);

    /// <summary>Kills a member like SIGKILL does.</summary>
    void Kill(int member);

    /// <summary>Starts a killed member again.</summary>
    void Restart(int member);
}
