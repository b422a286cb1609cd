namespace RaftSim.Server;

/// <summary>How long a caller waits until its <see cref="ReadRound{TServer}"/> is sent.</summary>
internal static class ReadLimits
{
    /// <summary>A request takes seconds if there is no leader. Later callers wait only this long for its end.</summary>
    public static Duration Patience => Duration.Milliseconds(100);

    /// <summary>The longest time between two rounds on a busy machine, in which further callers gather.</summary>
    public static Duration GatherMax => Duration.Milliseconds(1);
}
