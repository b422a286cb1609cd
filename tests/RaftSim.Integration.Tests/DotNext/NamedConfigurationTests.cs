using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the names of DotNext's members in stored configurations.</summary>
[Deterministic]
public sealed class NamedConfigurationTests
{
    // What release 0.2.0 stores after a configuration of servers that were added at a:1 and b:1, and have moved.
    private const string StoredNames = "C23E03613A31C23E03623A31";

    private static readonly NamedConfiguration _first = EngineHost.NamedByAddress(At("a:1", "b:1"));

    // Until a server moves or joins, the bytes are those of earlier releases. After that, earlier releases can still read them.
    [Fact]
    public void Names_are_stored_only_when_they_differ_from_the_addresses()
    {
        Assert.Equal(WireCodec.Configurations.Encode(At("a:1", "b:1")).ToArray(), _first.Payload.ToArray());

        Configuration moved = At("a:2", "b:2");
        byte[] stored = [.. WireCodec.Configurations.Encode(moved).Span, .. Convert.FromHexString(StoredNames)];
        Assert.Equal(stored, _first.Next(moved).Payload.ToArray());
        Assert.Equal(["a:1", "b:1"], NamedConfiguration.Decode(stored).Names);
        Assert.Equal(moved.Servers.ToArray(), WireCodec.Configurations.Decode(stored).Servers.ToArray());
    }

    // A server that is added at the former address of another one does not share its name, or their votes would be mixed.
    [Fact]
    public void No_two_members_have_one_name() =>
        Assert.Distinct(_first.Next(At("a:2", "b:2")).Next(At("a:2", "b:2", "a:1")).Names);

    [Fact]
    public void A_server_at_the_address_of_a_removed_one_gets_another_name()
    {
        ConfiguredServer[] servers = At("a:1", "b:1").Servers.ToArray();
        NamedConfiguration current = _first;
        List<string?> names = [_first.NameOf(servers[1].Disk)];

        foreach (DiskId disk in (DiskId[])[new(2, 1), new(3, 1)])
        {
            current = current.Next(At("a:1")).Next(new([servers[0], servers[1] with { Disk = disk }]));
            names.Add(NamedConfiguration.Decode(current.Payload).NameOf(disk));
        }

        Assert.Equal(3, names.OfType<string>().Distinct().Count());
    }

    private static Configuration At(params string[] addresses) => new(
    [
        .. addresses.Select(static (address, i) =>
            new ConfiguredServer(new($"s{i}"), new(address), new(1, (ulong)i), Suffrage.Voter, new(1))),
    ]);
}
