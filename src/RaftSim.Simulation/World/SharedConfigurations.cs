using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Simulation;

/// <summary>
/// Caches decoded configurations for all servers and checkers of a world. Configurations are immutable, so this does not affect a
/// run. With a copy per server, the memory that messages touch would grow quadratically with the cluster size. Checkers must not
/// infer from reference equality that they see the same server.
/// </summary>
internal sealed class SharedConfigurations
{
    private readonly Lookup<ReadOnlyMemory<byte>, Configuration> _decoded = new(new BytesComparer());

    // Interns the ID and address strings that servers hold, so that comparisons succeed on reference equality.
    private readonly Lookup<string, string> _interned = new(StringComparer.Ordinal);

    public SharedConfigurations() => Codec = new(Encode, Decode);

    /// <summary>Has the same results as <see cref="WireCodec.Configurations"/>.</summary>
    public ConfigurationCodec Codec { get; }

    private ReadOnlyMemory<byte> Encode(Configuration configuration)
    {
        foreach (ref readonly ConfiguredServer server in configuration.Servers)
        {
            _interned[server.Id.Value] = server.Id.Value;
            _interned[server.Address.Value] = server.Address.Value;
        }

        return ConfigurationWire.Encode(configuration);
    }

    private Configuration Decode(ReadOnlyMemory<byte> bytes)
    {
        if (!_decoded.TryFind(bytes, out Configuration configuration))
        {
            configuration = ConfigurationWire.Decode(bytes, Intern);
            _decoded[bytes.ToArray()] = configuration;
        }

        return configuration;
    }

    private string Intern(string text) => _interned.TryFind(text, out string cached) ? cached : text;

    private sealed class BytesComparer : IEqualityComparer<ReadOnlyMemory<byte>>
    {
        public bool Equals(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceEqual(y.Span);

        public int GetHashCode(ReadOnlyMemory<byte> obj) => unchecked((int)Crc32C.Compute(obj.Span));
    }
}
