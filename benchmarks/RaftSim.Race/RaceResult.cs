namespace RaftSim.Race;

/// <summary>All measurements, in the order of the rounds.</summary>
internal sealed class RaceResult
{
    private readonly Dictionary<(string Contender, string Way, int Callers), List<Load>> _loads = [];
    private readonly Dictionary<string, List<double>> _failOvers = new(StringComparer.Ordinal);

    public void Add(string contender, string way, int callers, Load load) => ListIn(_loads, (contender, way, callers)).Add(load);

    public void AddFailOver(string contender, double milliseconds) => ListIn(_failOvers, contender).Add(milliseconds);

    public IReadOnlyList<Load> Of(string contender, string way, int callers) => ListIn(_loads, (contender, way, callers));

    public IReadOnlyList<double> FailOversOf(string contender) => ListIn(_failOvers, contender);

    private static List<T> ListIn<TKey, T>(Dictionary<TKey, List<T>> lists, TKey key)
        where TKey : notnull
    {
        if (!lists.TryGetValue(key, out List<T>? list))
        {
            lists.Add(key, list = []);
        }

        return list;
    }
}
