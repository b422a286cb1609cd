namespace RaftSim.Server;

/// <summary>How long a client waits until its <see cref="ReadRound{TServer}"/> is sent.</summary>
internal static class ReadLimits
{
    /// <summary>A request takes seconds if there is no leader. Later clients wait at most this long for it to complete.</summary>
    public static Duration PreviousRoundTimeout => Duration.Milliseconds(100);
}
