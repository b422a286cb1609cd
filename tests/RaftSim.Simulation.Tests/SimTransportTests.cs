using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests;

/// <summary>Tests that the simulated network meets the contract of a transport when it passes messages on as objects.</summary>
public sealed class SimTransportTests() : SimTransportConformance(encodes: false);

/// <summary>Tests that the simulated network meets the contract of a transport when it encodes messages as bytes.</summary>
public sealed class EncodingSimTransportTests() : SimTransportConformance(encodes: true);

/// <summary>A fault-free simulated network with addresses for a few servers.</summary>
public abstract class SimTransportConformance : TransportConformance
{
    private const int Places = 10;
    private const long Limit = 60_000_000_000;

    private readonly Timeline _timeline = new();
    private readonly ServerAddress[] _addresses =
        [.. Enumerable.Range(0, Places).Select(static i => new ServerAddress($"s{i}:1"))];
    private readonly Action<Envelope>?[] _listening = new Action<Envelope>?[Places];
    private readonly SimNetwork _network;
    private int _taken;

    protected SimTransportConformance(bool encodes) =>
        _network = new(_timeline, seed: 11, _addresses, new FaultCounts()) { EncodesMessages = encodes };

    protected override bool RunsInRealTime => false;

    protected override ServerAddress NewAddress() => _addresses[_taken++];

    protected override ITransport Open(ServerAddress address, Action<Envelope> received)
    {
        int place = Array.IndexOf(_addresses, address);
        _listening[place] = received;
        return new Port(_network.Transport(place), () => _listening[place] = null);
    }

    protected override Task<bool> RunUntilAsync(Func<bool> condition, Action? retry = null)
    {
        long until = _timeline.Now + Limit;
        while (!condition())
        {
            retry?.Invoke();
            if (!_timeline.TryAdvance(until, out SimEvent next))
            {
                return Task.FromResult(condition());
            }

            if (_network.TryReceive(next.Slot, out _, out Envelope envelope))
            {
                _listening[next.Server]?.Invoke(envelope);
            }
        }

        return Task.FromResult(true);
    }

    private sealed class Port(ITransport transport, Action close) : ITransport, IDisposable
    {
        public bool TrySend(in Envelope envelope) => transport.TrySend(envelope);

        public void Dispose() => close();
    }
}
