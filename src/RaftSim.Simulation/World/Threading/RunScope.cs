namespace RaftSim.Simulation;

/// <summary>The instances that the <see cref="RunFixture{T}"/> objects have in one run. Thread-safe.</summary>
/// <param name="seed">The seed of the run.</param>
internal sealed class RunScope(ulong seed)
{
    private static readonly AsyncLocal<RunScope?> _current = new();

    private readonly Lock _gate = new();
    private readonly Dictionary<object, object> _instances = [];
    private SimProcess? _outside;

    /// <summary>The run that the calling code belongs to.</summary>
    public static RunScope? Current => _current.Value;

    /// <summary>The world of the run; <see langword="null"/> on real servers.</summary>
    public World? World { get; set; }

    /// <summary>Makes the calling code, and all that it starts, belong to this run.</summary>
    public void Enter() => _current.Value = this;

    public T Get<T>(RunFixture<T> fixture, Func<TimeProvider, Random, T> create)
        where T : notnull
    {
        lock (_gate)
        {
            if (!_instances.TryGetValue(fixture, out object? instance))
            {
                Random random = new((int)(Prng.Hash(seed, (ulong)_instances.Count) % int.MaxValue));
                instance = World is null ? create(TimeProvider.System, random) : CreateOutsideServers(World, random, create);
                _instances.Add(fixture, instance);
            }

            return (T)instance;
        }
    }

    // What a constructor starts must not end with the server that happens to use the instance first.
    private T CreateOutsideServers<T>(World world, Random random, Func<TimeProvider, Random, T> create)
    {
        _outside ??= SimProcess.OfClient(world, "a fixture", number: 0);
        using SimProcess.Scope scope = _outside.Enter();
        Enter();
        return create(new SharedTime(_outside), random);
    }

    // A timer belongs to the process that starts it, because its callback continues the code of that process.
    private sealed class SharedTime(SimProcess outside) : TimeProvider
    {
        public override long TimestampFrequency => outside.Time.TimestampFrequency;

        public override TimeZoneInfo LocalTimeZone => outside.Time.LocalTimeZone;

        public override long GetTimestamp() => outside.Time.GetTimestamp();

        public override DateTimeOffset GetUtcNow() => outside.Time.GetUtcNow();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            (SimProcess.Running ?? outside).Time.CreateTimer(callback, state, dueTime, period);
    }
}
