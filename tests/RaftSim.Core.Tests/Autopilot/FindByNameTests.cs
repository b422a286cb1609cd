using RaftSim.Autopilot;

namespace RaftSim.Tests.Autopilot;

/// <summary>Tests finding a server of a health report by its name.</summary>
public sealed class FindByNameTests
{
    [Theory]
    [InlineData("s10.global s1.global", "s1", "s1.global")]
    [InlineData("s10.global s1.global", "s1.global", "s1.global")]
    [InlineData("s10.global s1.global", "s", null)]
    [InlineData("s10.global s1.global", "s1.other", null)]
    [InlineData("s1.eu.west s2.eu.west ", "s1", "s1.eu.west")]
    [InlineData("db.a.global db.b.global", "db.b", "db.b.global")]
    [InlineData("db.a.global db.b.global", "db", null)]
    [InlineData("db.a.global db.global", "db", "db.global")]
    [InlineData("s1.global ", "", null)]
    [InlineData("a b", "b", "b")]
    public void The_region_is_optional(string names, string name, string? expected)
    {
        AutopilotState state = new() { Servers = [.. names.Split(' ').Select(one => Server(one, isHealthy: true))] };

        Assert.Equal(expected, state.FindByName(name)?.Server.Name);
    }

    [Fact]
    public void A_replacement_is_preferred_to_the_failed_server_of_its_name()
    {
        AutopilotState state = new() { Servers = [Server("s1.global", isHealthy: false), Server("s1.global", isHealthy: true)] };

        Assert.Same(state.Servers[1], state.FindByName("s1"));
    }

    private static AutopilotServerState Server(string name, bool isHealthy) =>
        new() { Server = new() { Id = new($"{name}-{isHealthy}"), Name = name }, Health = new(isHealthy, WallTime.None) };
}
