namespace RaftSim.Race;

/// <summary>All measurements, in the order of the rounds.</summary>
internal sealed class RaceResult
{
    private readonly Dictionary<(string Cluster, string Mode, int Clients), List<Load>> _loads = [];
    private readonly Dictionary<string, List<double>> _failOvers = new(StringComparer.Ordinal);

    public void Add(string cluster, string mode, int clients, Load load) => ListIn(_loads, (cluster, mode, clients)).Add(load);

    public void AddFailOver(string cluster, double milliseconds) => ListIn(_failOvers, cluster).Add(milliseconds);

    public IReadOnlyList<Load> Of(string cluster, string mode, int clients) => ListIn(_loads, (cluster, mode, clients));

    public IReadOnlyList<double> FailOversOf(string cluster) => ListIn(_failOvers, cluster);

    private static List<T> ListIn<TKey, T>(Dictionary<TKey, List<T>> lists, TKey key)
        where TKey : notnull
    {
        if (!lists.TryGetValue(key, out List<T>? list))
        {
            list = [];
            lists.Add(key, list);
        }

        return list;
    }
}
