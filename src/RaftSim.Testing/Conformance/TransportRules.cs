namespace RaftSim.Testing;

/// <summary>The contract of a transport and its streams.</summary>
internal static class TransportRules
{
    public static readonly ContractRule NeverBlocks = new("TrySend and Reroute return immediately.", Seconds: 5);
    public static readonly ContractRule NeverThrows = new("TrySend and Reroute never throw.");
    public static readonly ContractRule Refusal = new(
        "TrySend returns false only if the queue is full or the address unreachable, and then never sends the message.");

    public static readonly ContractRule Delivery = new("On a healthy network, messages reach a running receiver.");
    public static readonly ContractRule Routing = new("A message goes only to the server at its ToAddress.");
    public static readonly ContractRule Integrity = new("A transport never fabricates or corrupts a message.");
    public static readonly ContractRule Size = new("Every lane carries messages of up to 16 MiB.");
    public static readonly ContractRule Buffers = new("A transport never reuses a buffer that it has decoded.");
    public static readonly ContractRule OwnDecoder = new("Each connection has its own WireDecoder, which is not thread-safe.");
    public static readonly ContractRule Order = new("Within one lane to one server, messages keep their order.");
    public static readonly ContractRule ToItself = new("A message that a server sends to itself arrives.");
    public static readonly ContractRule Unsendable = new("A message that cannot be sent does not affect later ones.");
    public static readonly ContractRule IndependentLanes = new("Each lane is queued and delivered independently.");
    public static readonly ContractRule IndependentServers = new("A stuck or dead server does not hold up messages to others.");
    public static readonly ContractRule BoundedQueue = new("The queue for a stuck or dead server is bounded.");
    public static readonly ContractRule Recovery = new("Messages flow again when a server has restarted or is no longer stuck.");
    public static readonly ContractRule Lifetime = new("Opening and disposing end without an error. Disposal frees the address.");

    public static readonly ContractRule StreamRefusal = new(
        "OpenStreamAsync throws exactly IOException if the server is unreachable or has no handler.");

    public static readonly ContractRule StreamHandler = new(
        "A stream to a running server opens, and is passed once to the handler that TakeStreams set.");

    public static readonly ContractRule StreamBytes = new(
        "A stream carries bytes in both directions, in order, without loss and without a Flush.");

    public static readonly ContractRule IndependentStreams = new("Streams are independent of each other and of messages.");
    public static readonly ContractRule StreamCancellation = new("Opening, reading and writing a stream can be cancelled.");
    public static readonly ContractRule StreamClosing = new(
        "Disposing a stream or its transport closes it: reads on the other side return 0 or throw IOException.");
}
