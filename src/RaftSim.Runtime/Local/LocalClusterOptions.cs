using System.Net;
using Microsoft.Extensions.Logging;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Settings of a cluster whose servers all run in this process.</summary>
public sealed record LocalClusterOptions
{
    /// <summary>The number of servers: 1 to 9; default 3. They are named s1, s2, ….</summary>
    public int Servers { get; init; } = 3;

    /// <summary>
    /// The parent of the servers' data directories; <see langword="null"/> to keep everything in memory until this cluster is
    /// disposed.
    /// </summary>
    public string? DataFolder { get; init; }

    /// <summary>Maps a server's zero-based index to its bind endpoint. Default: 127.0.0.1 with an ephemeral port.</summary>
    public Func<int, IPEndPoint> Bind { get; init; } = _ => new IPEndPoint(IPAddress.Loopback, 0);

    /// <summary>
    /// Customizes each server's settings; the name, data directory and <see cref="RaftServerOptions.Bind"/> are already set.
    /// Leave the peers empty: the cluster fills them in when it starts. Default: none.
    /// </summary>
    public Action<RaftServerOptions>? Configure { get; init; }

    /// <summary>Creates a server's state machine, given its name, on every start; <see langword="null"/> for none.</summary>
    public Func<string, IStateMachine>? StateMachine { get; init; }

    /// <summary>Runs on the leader, like <see cref="ILeaderJob.RunAsync"/>; <see langword="null"/> for none.</summary>
    public Func<Tenure, CancellationToken, Task>? LeaderJob { get; init; }

    /// <summary>The time provider; <see langword="null"/> for the system's.</summary>
    public TimeProvider? Time { get; init; }

    /// <summary>The logger factory; <see langword="null"/> for no logging.</summary>
    public ILoggerFactory? Loggers { get; init; }
}
