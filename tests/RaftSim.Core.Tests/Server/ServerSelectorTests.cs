using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests how a name, id or address selects a server.</summary>
public sealed class ServerSelectorTests
{
    private static readonly ServerLabel[] _servers =
    [
        new("a", "s1.global", "[::1]:1"),
        new("b", "db.example.eu.west", "db.example:2", "eu.west"),
        new("c", "s3.global", "10.0.0.3:1"),
        new("d", "s3.global", "10.0.0.4:1"),
        new("e", "a.global", "10.0.0.5:1"),
    ];

    [Theory]
    [InlineData("s1", "a")]
    [InlineData("s1.global", "a")]
    [InlineData("[0:0::1]:1", "a")]
    [InlineData("db.example", "b")]
    [InlineData("DB.example:2", "b")]
    [InlineData("d", "d")]
    [InlineData("10.0.0.3:1", "c")]
    [InlineData("a", "a")]
    public void A_server_is_found_by_name_id_or_address(string text, string id) =>
        Assert.Equal(id, new ServerSelector(text, _servers).Server?.Id);

    [Theory]
    [InlineData("")]
    [InlineData("s")]
    [InlineData("db")]
    [InlineData("s1.mars")]
    public void An_unknown_name_gets_the_list_of_servers(string text)
    {
        ServerSelector choice = new(text, _servers);
        Assert.Equal((null, true), (choice.Server, choice.IsUnknown));
        Assert.Equal(
            $"\"{text}\": no such server; the servers are s1, db.example, c at 10.0.0.3:1, d at 10.0.0.4:1, e at 10.0.0.5:1",
            choice.Error);
    }

    [Fact]
    public void A_shared_name_is_ambiguous()
    {
        ServerSelector choice = new("s3", _servers);
        Assert.Equal((null, false), (choice.Server, choice.IsUnknown));
        Assert.Equal(
            "\"s3\": may mean several servers; use an id or an address: c at 10.0.0.3:1 (s3), d at 10.0.0.4:1 (s3)",
            choice.Error);
    }

    // A server is not removed by name while another one, which may be its predecessor, has no known name.
    [Fact]
    public void A_server_without_a_name_makes_removal_by_name_ambiguous()
    {
        ServerLabel[] servers = [new("old", "(unknown)", "10.0.0.3:1"), new("new", "s3.global", "10.0.0.4:1")];
        Assert.Equal("new", new ServerSelector("s3", servers).Server?.Id);
        Assert.Null(new ServerSelector("s3", servers, toRemove: true).Server);
        Assert.Equal("new", new ServerSelector("10.0.0.4:1", servers, toRemove: true).Server?.Id);
        Assert.True(new ServerSelector("(unknown)", servers, toRemove: true).IsUnknown);
    }
}
