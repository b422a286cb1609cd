using Microsoft.Extensions.Logging;
using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>The log messages of the engine.</summary>
internal static partial class EngineLog
{
    /// <summary>Creates the engine's logger.</summary>
    public static ILogger LoggerOf(EngineServices services) => services.Loggers.CreateLogger<DotNextEngine>();

    [LoggerMessage(1, LogLevel.Warning, "{Server}: {Setting} has no effect on the engine dotnext: {Reason}")]
    public static partial void IgnoredSetting(ILogger logger, string server, string setting, string reason);

    [LoggerMessage(2, LogLevel.Warning, "{Server} has no leader, and the round-trip time to other servers is {RoundTrip}. "
        + "With the engine dotnext, raise ElectionTimeout (--election-timeout) from {ElectionTimeout} to at least {Needed} "
        + "on every server")]
    public static partial void RoundTripTooLong(
        ILogger logger, string server, Duration roundTrip, Duration electionTimeout, Duration needed);

    [LoggerMessage(3, LogLevel.Warning, "The disk of {Server} hangs or is full. It steps down if a majority has faster disks")]
    public static partial void DiskHangs(ILogger logger, string server);

    [LoggerMessage(4, LogLevel.Error, "{Server} runs on DotNext.Net.Cluster {Loaded}, but the engine dotnext is safe only with "
        + "{Tested}. Remove your program's reference to the other version")]
    public static partial void UntestedVersion(ILogger logger, string server, string loaded, string tested);
}
