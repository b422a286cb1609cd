namespace RaftSim.Server;

/// <summary>
/// Carries messages between servers. It delivers each message to the callback of the receiving server. A
/// transport may drop, delay, duplicate and reorder messages, but never fabricates or corrupts one. Within one lane to one
/// server, it preserves order as long as nothing is lost. A server calls its transport from one thread at a time. On
/// <c>dotnext</c>, votes and appends travel in streams, so dropping envelopes cuts off no server: use <c>FaultyNetwork</c>.
/// </summary>
public interface ITransport
{
    /// <summary>
    /// Queues a message and returns immediately. False means that the message will definitely not be sent, because the queue is
    /// full or this transport cannot reach the address. True does not guarantee delivery. Never throws.
    /// </summary>
    bool TrySend(in Envelope envelope);

    /// <summary>
    /// Reports that messages to an address reach the wrong server. If the address is a host name with several DNS records, later
    /// messages use the next one. Returns whether there is another record; false by default. Never blocks, never throws.
    /// </summary>
    bool Reroute(ServerAddress address) => false;
}
