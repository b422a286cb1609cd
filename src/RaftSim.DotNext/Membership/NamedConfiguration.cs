using Google.Protobuf;
using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.DotNext;

/// <summary>
/// A configuration with the name by which DotNext knows each server. An initial server is named by its address, and a later one
/// by <see cref="NewName"/>. Releases up to 0.5.0 named those by their addresses, too. A name is kept when the server's address
/// changes, so an address change affects neither DotNext's members nor the votes that it has stored.
/// </summary>
internal sealed class NamedConfiguration
{
    // A field that the configuration's schema reserves for engines. It holds the names in server order, and is omitted while
    // every name equals its server's address.
    private static readonly uint _namesTag = WireFormat.MakeTag(1_000, WireFormat.WireType.LengthDelimited);

    // Also reserved for engines. Omitted if false. Earlier releases skip it, and drop it with their next change.
    private static readonly uint _nonVotersTag = WireFormat.MakeTag(1_001, WireFormat.WireType.Varint);

    private NamedConfiguration(
        Configuration configuration, IReadOnlyList<string> names, bool supportsNonVoters, ReadOnlyMemory<byte> payload)
    {
        SupportsNonVoters = supportsNonVoters;
        Configuration = configuration;
        Servers = [.. names.Zip(configuration.Servers.ToArray())];
        Payload = payload;
    }

    /// <summary>The configuration without servers.</summary>
    public static NamedConfiguration Empty { get; } = Encode(Configuration.Empty, [], supportsNonVoters: false);

    /// <summary>The configuration.</summary>
    public Configuration Configuration { get; }

    /// <summary>The servers with their names.</summary>
    public IReadOnlyList<(string Name, ConfiguredServer Server)> Servers { get; }

    /// <summary>The names.</summary>
    public IEnumerable<string> Names => Servers.Select(static pair => pair.Name);

    /// <summary>The names of the voters.</summary>
    public IEnumerable<string> VoterNames =>
        Servers.Where(static pair => pair.Server.Suffrage == Suffrage.Voter).Select(static pair => pair.Name);

    /// <summary>
    /// Whether the leader that wrote it knew that all servers support non-voters. Leaders now always set it, because
    /// <see cref="LoggedMembership.ProvenCommit"/> reads it.
    /// </summary>
    public bool SupportsNonVoters { get; }

    /// <summary>The encoded form, for an entry or a snapshot.</summary>
    public ReadOnlyMemory<byte> Payload { get; }

    /// <summary>Only the servers and their names, for heartbeats. The list of absent servers can be long.</summary>
    public NamedConfiguration WithoutAbsent =>
        field ??= Configuration.Absent.Count == 0 ? this : Encode(new(Configuration.Servers), [.. Names], SupportsNonVoters);

    /// <summary>Decodes a configuration, and keeps a copy of the bytes.</summary>
    public static NamedConfiguration Decode(ReadOnlyMemory<byte> payload)
    {
        byte[] bytes = payload.ToArray();
        Configuration configuration = WireCodec.Configurations.Decode(bytes);
        List<string> names = [];
        bool supportsNonVoters = false;

        // The first byte is the version of the format.
        using CodedInputStream fields = new(bytes, 1, bytes.Length - 1);
        for (uint tag = fields.ReadTag(); tag > 0; tag = fields.ReadTag())
        {
            if (tag == _namesTag)
            {
                names.Add(fields.ReadString());
            }
            else if (tag == _nonVotersTag)
            {
                supportsNonVoters = fields.ReadBool();
            }
            else
            {
                fields.SkipLastField();
            }
        }

        bool hasNames = names.Count == configuration.Servers.Length;
        return new(configuration, hasNames ? names : AddressesOf(configuration), supportsNonVoters, bytes);
    }

    /// <summary>Decodes a configuration from a message; <see langword="null"/> if it is not valid.</summary>
    public static NamedConfiguration? TryDecode(ReadOnlyMemory<byte> payload)
    {
        try
        {
            return Decode(payload) is { Servers.Count: > 0 } valid && !valid.Names.Any(string.IsNullOrEmpty) ? valid : null;
        }
        catch (InvariantException)
        {
            return null;
        }
    }

    /// <summary>Returns the name of a server that joins. No other server ever has it, not even at the same address.</summary>
    public static string NewName(ServerAddress address, DiskId disk) => $"{address}/{disk}";

    /// <summary>Assigns names to the servers of the next configuration. Existing servers keep their names.</summary>
    public NamedConfiguration Next(Configuration changed, bool? supportsNonVoters = null) => Encode(
        changed,
        [.. changed.Servers.ToArray().Select(server => NameOf(server.Disk) ?? NewName(server.Address, server.Disk))],
        supportsNonVoters ?? SupportsNonVoters);

    /// <summary>
    /// Returns the name of the server with a data directory id; <see langword="null"/> if it is not configured.
    /// </summary>
    public string? NameOf(DiskId disk) => Servers.FirstOrDefault(pair => pair.Server.Disk == disk).Name;

    /// <summary>Returns the server with a name, or the default.</summary>
    public ConfiguredServer Find(string? name) =>
        Servers.FirstOrDefault(pair => string.Equals(pair.Name, name, StringComparison.Ordinal)).Server;

    private static string[] AddressesOf(Configuration configuration) =>
        [.. configuration.Servers.ToArray().Select(static server => server.Address.Value)];

    private static NamedConfiguration Encode(Configuration configuration, string[] names, bool supportsNonVoters)
    {
        using MemoryStream payload = new();
        payload.Write(WireCodec.Configurations.Encode(configuration).Span);
        using (CodedOutputStream fields = new(payload, leaveOpen: true))
        {
            if (!names.SequenceEqual(AddressesOf(configuration), StringComparer.Ordinal))
            {
                foreach (string name in names)
                {
                    fields.WriteTag(_namesTag);
                    fields.WriteString(name);
                }
            }

            if (supportsNonVoters)
            {
                fields.WriteTag(_nonVotersTag);
                fields.WriteBool(true);
            }
        }

        return new(configuration, names, supportsNonVoters, payload.ToArray());
    }
}
