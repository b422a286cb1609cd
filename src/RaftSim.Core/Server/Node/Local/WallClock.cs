namespace RaftSim.Server;

/// <summary>Derives this server's wall clock from its monotonic clock.</summary>
/// <param name="origin">The wall clock at <see cref="MonoTime"/> 0.</param>
internal sealed class WallClock(WallTime origin)
{
    private WallTime _origin = origin;

    public WallTime At(MonoTime now) => _origin + new Duration(now.Nanos);

    /// <summary>Sets the wall clock at <see cref="MonoTime"/> 0, and returns by how much it has moved.</summary>
    public Duration Set(WallTime corrected)
    {
        Duration correction = corrected - _origin;
        _origin = corrected;
        return correction;
    }
}
