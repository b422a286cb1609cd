namespace RaftSim.Simulation.Scenarios;

/// <summary>The addresses in Nomad's <c>retry_join</c>, which all servers share. Added servers follow at its end.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="initialCount">The number of initial servers.</param>
internal sealed class JoinList(ScenarioCluster cluster, int initialCount)
{
    /// <summary>A sentinel server number for an address that never responds.</summary>
    public const int Unresponsive = -1;

    private const int Auto = -2;

    private readonly string[] _items =
        cluster.Timing.RetryJoin?.Split(',') ?? [.. Enumerable.Range(0, initialCount).Select(cluster.NameOf)];

    /// <summary>The first item that is neither a server name nor a keyword; null if there is none.</summary>
    public string? FirstInvalidItem => Array.Find(_items, item => Resolve(item) is null);

    /// <summary>
    /// The maximum number of <c>retry_join</c> servers that a new server finds down during a rolling replacement.
    /// </summary>
    public int ReplaceableCount => Math.Min(initialCount - 1, EntriesBeforeAuto.Count(static entry => entry >= 0));

    /// <summary>The number of unresponsive addresses that precede any auto-join entry.</summary>
    public int UnresponsiveCount => EntriesBeforeAuto.Count(static entry => entry == Unresponsive);

    private IEnumerable<int?> EntriesBeforeAuto => _items.Select(Resolve).TakeWhile(static entry => entry != Auto);

    /// <summary>Returns the servers to try, in order.</summary>
    /// <param name="running">The servers that are up.</param>
    public int[] ToServers(IEnumerable<int> running) =>
    [
        .. _items.Select(Resolve).OfType<int>().SelectMany(entry => entry == Auto ? running : [entry]),
        .. Enumerable.Range(initialCount, cluster.Added),
    ];

    private int? Resolve(string item)
    {
        int server = Enumerable.Range(0, initialCount).FirstOrDefault(one => Is(cluster.NameOf(one)), initialCount);
        return server switch
        {
            _ when server < initialCount => server,
            _ when Is(ScenarioTiming.SilentAddress) => Unresponsive,
            _ when Is(ScenarioTiming.AutoJoin) => Auto,
            _ => null,
        };

        bool Is(string name) => string.Equals(name, item, StringComparison.OrdinalIgnoreCase);
    }
}
