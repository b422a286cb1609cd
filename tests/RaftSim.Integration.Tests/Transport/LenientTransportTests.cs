using System.Threading.Channels;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>
/// Tests that the suite accepts a transport that uses the freedoms of the contract. It delays each lane by another time, repeats
/// messages after later ones, never refuses, drops the oldest of a full queue, and is not thread-safe.
/// </summary>
public sealed class LenientTransportTests : TransportConformance
{
    private readonly LoopbackHub _hub = new() { QueueMessagesMax = 1_100 };

    protected override ITransport Open(ServerAddress address, Action<Envelope> received) =>
        new LenientTransport(_hub.Connect(address, received));

    private sealed class LenientTransport(LoopbackTransport inner) : ITransport, IAsyncDisposable
    {
        private readonly Dictionary<(ServerAddress, Lane), Channel<Envelope>> _queues = [];

        public bool TrySend(in Envelope envelope)
        {
            if (!_queues.TryGetValue((envelope.ToAddress, envelope.Lane), out Channel<Envelope>? queue))
            {
                BoundedChannelOptions options = new(500) { FullMode = BoundedChannelFullMode.DropOldest };
                queue = _queues[(envelope.ToAddress, envelope.Lane)] = Channel.CreateBounded<Envelope>(options);
                _ = ForwardAsync(queue.Reader, TimeSpan.FromMilliseconds(5 - (2 * (int)envelope.Lane)));
            }

            _ = queue.Writer.TryWrite(envelope);
            return true;
        }

        public ValueTask DisposeAsync()
        {
            foreach (Channel<Envelope> queue in _queues.Values)
            {
                queue.Writer.TryComplete();
            }

            return inner.DisposeAsync();
        }

        private async Task ForwardAsync(ChannelReader<Envelope> queue, TimeSpan latency)
        {
            using PeriodicTimer departures = new(latency);
            Envelope? previous = null;
            while (await queue.WaitToReadAsync() && await departures.WaitForNextTickAsync())
            {
                while (queue.TryRead(out Envelope envelope))
                {
                    if (inner.TrySend(envelope) && previous is { } duplicate)
                    {
                        inner.TrySend(duplicate);
                    }

                    previous = envelope;
                }
            }
        }
    }
}
