namespace RaftSim.Simulation;

/// <summary>
/// One-shot callbacks for a fault's first effect. A link may be slow before anything is sent on it, and a disk may
/// be full before anything is written. Each callback is called once, at the first effect. So only faults that had an
/// effect are counted.
/// </summary>
internal struct OneShotCallback
{
    private Action? _callbacks;

    /// <summary>Registers one more callback.</summary>
    public void Add(Action? onEffect) => _callbacks += onEffect;

    /// <summary>Unregisters a callback that was not called yet.</summary>
    public void Remove(Action? onEffect) => _callbacks -= onEffect;

    /// <summary>Replaces all registered callbacks; null clears them.</summary>
    public void Set(Action? onEffect) => _callbacks = onEffect;

    /// <summary>Calls all registered callbacks and clears them.</summary>
    public void Fire()
    {
        Action? callbacks = _callbacks;
        _callbacks = null;
        callbacks?.Invoke();
    }
}
