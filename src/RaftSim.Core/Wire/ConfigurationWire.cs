using Google.Protobuf;
using RaftSim.Raft;

namespace RaftSim.Wire;

/// <summary>Encodes and decodes the Raft configurations in the log.</summary>
internal static class ConfigurationWire
{
    public static ReadOnlyMemory<byte> Encode(Configuration configuration)
    {
        if (configuration.Servers.Length > Limits.ConfigurationServersMax)
        {
            throw new ArgumentException($"{configuration.Servers.Length} servers", nameof(configuration));
        }

        Proto.Configuration result = new()
        {
            VotersBeforeUpgrade = (uint)configuration.Upgrade.Voters,
            UpgradeVersion = configuration.Upgrade.Version ?? "",
        };
        foreach (ref readonly ConfiguredServer server in configuration.Servers)
        {
            result.Servers.Add(new Proto.ConfiguredServer
            {
                Id = server.Id.ToString(),
                Address = server.Address.ToString(),
                DiskHigh = server.Disk.High,
                DiskLow = server.Disk.Low,
                Suffrage = EnumMap.To(server.Suffrage),
                AddedAt = server.AddedAt.Value,
                JoinedAs = server.JoinedAs,
            });
        }

        foreach (AbsentServer server in configuration.Absent)
        {
            result.Absent.Add(new Proto.AbsentServer
            {
                Id = server.Id.ToString(),
                DiskHigh = server.Disk.High,
                DiskLow = server.Disk.Low,
                JoinedAs = server.JoinedAs,
                Address = server.Address.ToString(),
                IsMissed = server.IsMissed,
            });
        }

        result.GivenUp.AddRange(configuration.GivenUp.Select(static id => id.ToString()));
        byte[] bytes = new byte[1 + result.CalculateSize()];
        bytes[0] = WireCodec.Version;
        result.WriteTo(bytes.AsSpan(1));
        return bytes;
    }

    public static Configuration Decode(ReadOnlyMemory<byte> bytes) => Decode(bytes, static text => text);

    /// <summary>Decodes a configuration. <paramref name="intern"/> may intern the strings of ids and addresses.</summary>
    public static Configuration Decode(ReadOnlyMemory<byte> bytes, Func<string, string> intern)
    {
        try
        {
            Proto.Configuration configuration =
                EnvelopeWire.Parse(Proto.Configuration.Parser, WireDecoder.StripVersion(bytes));
            WireStrings.CheckCount(configuration.Servers.Count, "servers");
            WireStrings.CheckCount(configuration.Absent.Count, "absent servers");
            WireStrings.CheckCount(configuration.GivenUp.Count, "abandoned servers");
            return new([.. configuration.Servers.Select(server => From(server, intern))])
            {
                Upgrade = configuration.VotersBeforeUpgrade == 0 ? default : new(
                    (int)Math.Min(configuration.VotersBeforeUpgrade, Limits.ConfigurationServersMax),
                    configuration.UpgradeVersion),
                Absent = [.. configuration.Absent.Select(static server =>
                    new AbsentServer(WireStrings.Id(server.Id), new(server.DiskHigh, server.DiskLow))
                    {
                        JoinedAs = server.JoinedAs,
                        Address = WireStrings.Address(server.Address),
                        IsMissed = server.IsMissed,
                    })],
                GivenUp = [.. configuration.GivenUp.Select(WireStrings.Id)],
            };
        }
        catch (Exception exception) when (exception is WireFormatException or ArgumentException)
        {
            throw new InvariantException($"a configuration in the log cannot be read: {exception.Message}", exception);
        }
    }

    private static ConfiguredServer From(Proto.ConfiguredServer server, Func<string, string> intern) => new(
        WireStrings.Id(intern(server.Id)),
        WireStrings.Address(intern(server.Address)),
        new(server.DiskHigh, server.DiskLow),
        EnumMap.From(server.Suffrage),
        new(server.AddedAt))
    {
        JoinedAs = server.JoinedAs,
    };
}
