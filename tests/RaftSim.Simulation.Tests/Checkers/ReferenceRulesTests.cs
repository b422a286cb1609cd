using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the checkers' own rules against the published ones.</summary>
public sealed class ReferenceRulesTests
{
    private static readonly AutopilotConfig _custom = new() { EnableCustomUpgrades = true };

    // Versions have the order of semver.org, including its own example. Invalid versions and missing numbers
    // follow this project's rules.
    [Fact]
    public void Versions_have_their_published_order()
    {
        string[] order =
        [
            "none", "0.9", "1.0.0-alpha", "1.0.0-alpha.1", "1.0.0-alpha.beta", "1.0.0-beta", "1.0.0-beta.2", "1.0.0-beta.11",
            "1.0.0-rc.1", "1.0.0", "1.0.9", "1.1", "1.10",
        ];
        for (int i = 0; i < order.Length; i++)
        {
            AssertEach(
                order.Index(),
                one => Assert.Equal(i.CompareTo(one.Index), Math.Sign(ReferenceRules.CompareVersions(order[i], one.Item))));
        }

        Assert.Equal(0, ReferenceRules.CompareVersions("v1.7+ent", "1.7.0"));
    }

    [Theory]
    [InlineData("1.2.3", "1.2.3")]
    [InlineData("7", "7")]
    [InlineData("1.2.3.4", "0.1.0")]
    [InlineData("1.2-beta", "0.1.0")]
    [InlineData("", "0.1.0")]
    public void A_custom_version_is_used_if_it_is_valid(string tag, string version)
    {
        IReadOnlyDictionary<string, string> tags = Forge.TagsOf(ServerTraits.VersionTag, tag);
        Assert.Equal(version, ReferenceRules.VersionOf("0.1.0", tags, _custom));
        Assert.Equal("0.1.0", ReferenceRules.VersionOf("0.1.0", tags, new AutopilotConfig()));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 2)]
    [InlineData(4, 3)]
    [InlineData(5, 3)]
    public void A_majority_is_more_than_half_of_the_voters(int voters, int majority)
    {
        Configuration configuration = Forge.Members([.. Enumerable.Range(0, voters)], 7, 8);
        Assert.Equal(majority, ReferenceRules.Majority(configuration));
    }
}
