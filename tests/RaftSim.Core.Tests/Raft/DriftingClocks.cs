namespace RaftSim.Core.Tests.Raft;

/// <summary>
/// The clocks of a cluster with leases. Time passes for all servers, faster or slower within a bound. Each clock runs
/// either correctly or as fast or as slow as the bound allows, because the extremes reveal bugs.
/// </summary>
internal sealed class DriftingClocks(TestCluster cluster, Prng prng, int driftPpmMax)
{
    private const int Million = 1_000_000;

    private readonly SortedDictionary<ServerId, int> _driftPpm = [];
    private Duration _elapsed;

    /// <summary>Lets true time pass without firing timers.</summary>
    public void Pass(Duration span)
    {
        _elapsed += span;
        foreach (TestServer server in cluster.Servers.Values)
        {
            server.PassTo(new MonoTime((long)((Int128)_elapsed.Nanos * (Million + DriftOf(server)) / Million)));
        }
    }

    /// <summary>Lets time pass until one server's clock has advanced by a span, if the span is positive.</summary>
    public void PassOn(TestServer server, Duration span)
    {
        long nanos = (long)((Int128)span.Nanos * Million / (Million + DriftOf(server)));
        Pass(new Duration(Math.Max(0, nanos + 1)));
    }

    private int DriftOf(TestServer server)
    {
        if (!_driftPpm.TryGetValue(server.Id, out int ppm))
        {
            ppm = ((int)prng.Below(3) - 1) * driftPpmMax;
            _driftPpm.Add(server.Id, ppm);
        }

        return ppm;
    }
}
