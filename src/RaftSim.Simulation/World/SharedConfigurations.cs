using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Simulation;

/// <summary>
/// Decodes each configuration once for all servers and checkers of a world. Configurations never change, so this has no effect
/// on a run. With a copy in each server, the memory that messages touch would grow with the square of the servers.
/// Checkers must not conclude from the same object that they see the same server.
/// </summary>
internal sealed class SharedConfigurations
{
    private readonly Lookup<ReadOnlyMemory<byte>, Configuration> _decoded = new(new SameBytes());

    // Ids and addresses as servers hold them. Texts that are the same object are compared without reading them.
    private readonly Lookup<string, string> _texts = new(StringComparer.Ordinal);

    public SharedConfigurations() => Codec = new(Encode, Decode);

    /// <summary>Has the same results as <see cref="WireCodec.Configurations"/>.</summary>
    public ConfigurationCodec Codec { get; }

    private ReadOnlyMemory<byte> Encode(Configuration configuration)
    {
        foreach (ref readonly ConfiguredServer server in configuration.Servers)
        {
            _texts[server.Id.Value] = server.Id.Value;
            _texts[server.Address.Value] = server.Address.Value;
        }

        return ConfigurationWire.Encode(configuration);
    }

    private Configuration Decode(ReadOnlyMemory<byte> bytes) => _decoded.TryFind(bytes, out Configuration known)
        ? known
        : _decoded[bytes.ToArray()] = ConfigurationWire.Decode(bytes, Share);

    private string Share(string text) => _texts.TryFind(text, out string known) ? known : text;

    private sealed class SameBytes : IEqualityComparer<ReadOnlyMemory<byte>>
    {
        public bool Equals(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceEqual(y.Span);

        public int GetHashCode(ReadOnlyMemory<byte> obj) => unchecked((int)Crc32C.Compute(obj.Span));
    }
}
