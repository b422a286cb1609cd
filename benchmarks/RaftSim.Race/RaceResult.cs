namespace RaftSim.Race;

/// <summary>All measurements, in the order of the rounds.</summary>
internal sealed class RaceResult
{
    private readonly List<(string Cluster, string Mode, int Clients, Load Load)> _loads = [];

    public void Add(string cluster, string mode, int clients, Load load) => _loads.Add((cluster, mode, clients, load));

    public IReadOnlyList<Load> Of(string cluster, string mode, int clients) =>
        [.. _loads.Where(one => (one.Cluster, one.Mode, one.Clients) == (cluster, mode, clients)).Select(static one => one.Load)];
}
