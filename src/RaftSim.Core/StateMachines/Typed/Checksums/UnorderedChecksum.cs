namespace RaftSim.Server;

/// <summary>
/// Computes the checksum that release 0.14.0 has for a typed state, which ignores the order of lists and includes computed
/// members. Servers of that release compare nothing else. The choice is made per thread, because the call may reach the typed
/// state through an override of <see cref="IStateMachine.GetStateChecksum"/>, or through a state machine that wraps another.
/// </summary>
internal sealed class UnorderedChecksum
{
    [ThreadStatic]
    private static UnorderedChecksum? _inProgress;

    private ulong? _layout;
    private ReadOnlyMemory<byte> _json;

    /// <summary>The call for which a typed state must give this checksum; <see langword="null"/> outside of one.</summary>
    public static UnorderedChecksum? InProgress => _inProgress;

    /// <summary>Calls <see cref="IStateMachine.GetStateChecksum"/>.</summary>
    /// <returns>Its result, a hash of the layouts of any typed states that it includes, and the JSON of the last one.</returns>
    public static (ulong? Checksum, ulong? Layout, ReadOnlyMemory<byte> Json) Of(IStateMachine machine)
    {
        UnorderedChecksum call = _inProgress = new();
        try
        {
            return (machine.GetStateChecksum(), call._layout, call._json);
        }
        finally
        {
            _inProgress = null;
        }
    }

    /// <summary>Records the <see cref="StateLayout"/> and the JSON of a typed state, and returns its checksum.</summary>
    public ulong? Include(ulong layout, (ulong Checksum, ReadOnlyMemory<byte> Json)? state)
    {
        _layout = Prng.Hash(_layout ?? 0, layout);
        _json = state?.Json ?? default;
        return state?.Checksum;
    }
}
