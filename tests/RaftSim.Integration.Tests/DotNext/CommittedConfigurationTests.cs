using RaftSim.DotNext;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests what server 3 keeps of earlier configurations after it was removed.</summary>
[Deterministic]
public sealed class CommittedConfigurationTests
{
    private readonly CommittedConfiguration _committed = new(DiskOf(3));

    public CommittedConfigurationTests()
    {
        _committed.Adopt(new(5), ConfigurationOf(voters: 3).Payload);
        _committed.Adopt(new(9), ConfigurationOf(voters: 2).Payload);
    }

    [Fact]
    public void A_removed_server_keeps_its_name() => Assert.Equal(NameOf(3), _committed.LocalName);

    // Its id may belong to another server by now.
    [Fact]
    public void A_member_that_is_no_longer_configured_is_reached_at_its_last_address()
    {
        Routes routes = _committed.RoutesTo([NameOf(3)],
            static server => server.Id == IdOf(1) ? server.Address : new("moved:1"), new(NameOf(3)));

        Assert.Equal(
            [(DiskOf(1), NameOf(1)), (DiskOf(2), "moved:1"), (DiskOf(3), NameOf(3))],
            routes.Members.Select(static route => (route.Disk, route.Address.Value)));
        Assert.True(routes.MovedTo.IsNone);
    }

    [Fact]
    public void A_server_at_another_address_says_so_in_its_connections() =>
        Assert.Equal(new("moved:1"), _committed.RoutesTo([], static server => server.Address, new("moved:1")).MovedTo);
}
