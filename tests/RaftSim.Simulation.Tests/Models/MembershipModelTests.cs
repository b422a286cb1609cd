using Xunit.Abstractions;

namespace RaftSim.Simulation.Tests.Models;

/// <summary>Checks the membership protocol of the DotNext engine in all states of a bounded model.</summary>
public sealed class MembershipModelTests(ITestOutputHelper output)
{
    // Four changes lead from three members to five and back.
    [Theory]
    [InlineData(1, 4, 1, 3)]
    [InlineData(2, 3, 0, 3)]
    [LongData(2, 2, 1, 3)]
    [LongData(2, 3, 0, 1)]
    [LongData(2, 4, 0, 3)]
    [Extended]
    public void No_state_violates_an_invariant(int terms, int changes, int commands, int membersMin)
    {
        ModelSearch search = ModelSearch.Run(new(terms, changes, commands) { MembersMin = membersMin });

        output.WriteLine($"{search}");
        Assert.True(search.Violation == ModelViolation.None, $"{search}");
    }

    // With DotNext's rule alone, a server that has stored two lists still counts votes by the one before them.
    [Fact]
    public void Without_derived_commits_a_cluster_that_grows_to_five_loses_a_write()
    {
        ModelSearch search = ModelSearch.Run(new(Terms: 1, Changes: 2, Commands: 1)
        {
            MembersMin = 5,
            Omitted = MembershipRules.CommitAfterAppend | MembershipRules.CommitAtStartup | MembershipRules.CampaignWithCommitted,
        });

        output.WriteLine($"{search}");
        Assert.Equal(ModelViolation.IncompleteLeader, search.Violation);
        Assert.Equal(
            ["A commits entry 4, which A, D, E have", "B uses list 1 {A, B, C}, and is elected by B, C"],
            search.Trace.TakeLast(2).Select(static step => $"{step}"));
    }

    [Theory]
    [InlineData(nameof(MembershipRules.CommitAfterAppend))]
    [InlineData(nameof(MembershipRules.CommitAtStartup))]
    [InlineData(nameof(MembershipRules.CampaignWithCommitted))]
    [InlineData(nameof(MembershipRules.OneChangeAtATime))]
    [InlineData(nameof(MembershipRules.AdvertiseCommitted))]
    public void Each_rule_is_needed(string rule)
    {
        MembershipRules omitted = Enum.Parse<MembershipRules>(rule);

        ModelSearch search = ModelSearch.Run(new(Terms: 1, Changes: 2, Commands: 1) { Omitted = omitted });

        output.WriteLine($"{search}");
        Assert.NotEqual(ModelViolation.None, search.Violation);
    }
}
