namespace RaftSim.Race;

/// <summary>A cluster of processes under benchmark.</summary>
internal interface ICluster : IAsyncDisposable
{
    /// <summary>The name in the results.</summary>
    string Name { get; }

    /// <summary>The number of members.</summary>
    int Size { get; }

    /// <summary>The named client modes for writing through a member, each with its measurement function.</summary>
    IReadOnlyList<(string Mode, Func<int, int, TimeSpan, Task<Load>> Measure)> WriteModes { get; }

    /// <summary>The named client modes for linearizable reads through a member, each with its measurement function.</summary>
    IReadOnlyList<(string Mode, Func<int, int, TimeSpan, Task<Load>> Measure)> ReadModes { get; }

    /// <summary>Starts all members. Returns when one of them leads.</summary>
    Task StartAsync();

    /// <summary>Returns the index of the leader, or -1 if there is no leader.</summary>
    Task<int> LeaderAsync();

    /// <summary>Writes one value through a member over gRPC. Returns when the write is committed; throws if it fails.</summary>
    Task WriteAsync(int member);

    /// <summary>Returns the process of a member; <see langword="null"/> if it was never started.</summary>
    ChildProcess? ProcessOf(int member);
}
