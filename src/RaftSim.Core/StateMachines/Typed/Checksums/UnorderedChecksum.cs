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

    /// <summary>Calls <see cref="IStateMachine.GetStateChecksum"/>.</summary>
    /// <returns>Its result, and a hash of the layouts of the typed states that it includes, if there are any.</returns>
    public static (ulong? Checksum, ulong? Layout) Of(IStateMachine machine)
    {
        UnorderedChecksum call = _inProgress = new();
        try
        {
            return (machine.GetStateChecksum(), call._layout);
        }
        finally
        {
            _inProgress = null;
        }
    }

    /// <summary>Returns whether a typed state must give this checksum, and if so records its <see cref="StateLayout"/>.</summary>
    public static bool TryInclude(ulong layout)
    {
        _inProgress?._layout = Prng.Hash(_inProgress._layout ?? 0, layout);
        return _inProgress is not null;
    }
}
