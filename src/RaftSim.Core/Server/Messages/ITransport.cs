namespace RaftSim.Server;

/// <summary>
/// Carries messages between servers. It passes each message to the receiving server as
/// <see cref="ServerInput.Received"/>. A transport may lose, delay, repeat and reorder messages, but never invents or
/// changes one. Within one lane to one server, it keeps the order as long as nothing is lost.
/// </summary>
public interface ITransport
{
    /// <summary>
    /// Queues a message and returns at once. False means that the message will certainly not be sent, because the queue
    /// is full or this transport cannot reach the address. True promises nothing. Never throws.
    /// </summary>
    bool TrySend(in Envelope envelope);

    /// <summary>
    /// Reports that messages to an address reach the wrong server. If the address is a name with several records, later messages
    /// take the next one. Returns whether there is another; by default there is not. Never waits, never throws.
    /// </summary>
    bool Reroute(ServerAddress address) => false;
}
