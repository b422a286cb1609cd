namespace RaftSim.Simulation;

/// <summary>
/// An object of which each run of a test has its own instance, such as the fake of an outside system. All servers, clients and
/// checks of a run share that instance, and it survives their crashes. The runs that shrink a failure get new ones, too.
/// </summary>
/// <typeparam name="T">The type of the object.</typeparam>
/// <param name="create">
/// Creates the instance for a run, from the run's time and random numbers that depend only on its seed. On real servers, several
/// threads may use the instance, and <see cref="Random"/> is not thread-safe.
/// </param>
public sealed class RunFixture<T>(Func<TimeProvider, Random, T> create)
    where T : notnull
{
    private readonly Func<TimeProvider, Random, T> _create = create ?? throw new ArgumentNullException(nameof(create));

    /// <summary>The instance of the current run. It is created at the first use.</summary>
    /// <exception cref="InvalidOperationException">No run is in progress.</exception>
    public T Value => RunScope.Current is { } run
        ? run.Get(this, _create)
        : throw new InvalidOperationException($"a {typeof(T).Name} exists only during a run: use Value inside the functions "
            + "of a FaultTest, or of a world with Services");
}
