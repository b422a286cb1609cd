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
    [Slow]
    public void No_state_violates_an_invariant(int terms, int changes, int commands, int membersMin)
    {
        ModelSearch search = ModelSearch.Run(new(terms, changes, commands) { MembersMin = membersMin });

        output.WriteLine($"{search}");
        Assert.True(search.Violation == ModelViolation.None, $"{search}");
    }

    // Servers of release 0.5.0 lack the first rule, and the clusters that they have stored lack the second.
    [Theory]
    [InlineData(nameof(MembershipRules.ResolveByOwnLog), 1, 2, 2)]
    [InlineData(nameof(MembershipRules.UniqueNames), 1, 2, 2)]
    [InlineData(nameof(MembershipRules.None), 3, 1, 1)]
    [LongData(nameof(MembershipRules.UniqueNames), 1, 3, 2)]
    [LongData(nameof(MembershipRules.UniqueNames), 2, 2, 2)]
    [Extended]
    [Slow]
    public void No_state_with_a_reused_address_violates_an_invariant(string omitted, int terms, int changes, int configurations)
    {
        ModelSearch search = ModelSearch.Run(new(terms, changes, Commands: 0)
        {
            Configurations = configurations,
            ReusesAddress = true,
            MembersMin = 2,
            Omitted = Enum.Parse<MembershipRules>(omitted),
        });

        output.WriteLine($"{search}");
        Assert.True(search.Violation == ModelViolation.None, $"{search}");
    }

    [Fact]
    public void With_addresses_as_names_a_removed_server_votes_in_place_of_its_successor()
    {
        MembershipModel model = new(Terms: 1, Changes: 2, Commands: 0)
        {
            Configurations = 1,
            ReusesAddress = true,
            Omitted = MembershipRules.UniqueNames | MembershipRules.ResolveByOwnLog,
        };

        ModelSearch search = ModelSearch.Run(model, checksLiveness: false);

        output.WriteLine($"{search}");
        Assert.Equal(ModelViolation.IncompleteLeader, search.Violation);
        Assert.Equal("C uses list 4 {A, C, E}, and is elected by C, D", $"{search.Trace[^1]}");
    }

    [Fact]
    public void Without_an_exchange_of_terms_the_longer_log_and_the_higher_term_refuse_each_other()
    {
        ModelSearch search = ModelSearch.Run(new(Terms: 3, Changes: 0, Commands: 1) { Omitted = MembershipRules.ExchangeTerms });

        output.WriteLine($"{search}");
        Assert.Equal(ModelViolation.NoLeader, search.Violation);
        ModelServer[] servers = [.. search.Trace[^1].Next.Servers];
        Assert.Contains(servers, static server => server is { Term: 1, Last: 1 });
        Assert.Contains(servers, static server => server is { Term: 3, Last: 0 });
    }

    [Theory]
    [Extended]
    [InlineData(nameof(MembershipRules.ConfigurationsProveCommits))]
    [InlineData(nameof(MembershipRules.RelayLists))]
    [Slow]
    public void Each_rule_for_elections_is_needed(string rule)
    {
        ModelSearch search = ModelSearch.Run(new(Terms: 1, Changes: 2, Commands: 1)
        {
            Configurations = 1,
            MembersMin = 2,
            Omitted = Enum.Parse<MembershipRules>(rule),
        });

        output.WriteLine($"{search}");
        Assert.Equal(ModelViolation.NoLeader, search.Violation);
    }

    // With DotNext's rule alone, a server that has stored two lists still counts votes by the one before them.
    [Fact]
    public void Without_derived_commits_a_cluster_that_grows_to_five_loses_a_write()
    {
        MembershipModel model = new(Terms: 1, Changes: 2, Commands: 1)
        {
            MembersMin = 5,
            Omitted = MembershipRules.CommitAfterAppend | MembershipRules.CommitAtStartup | MembershipRules.CampaignWithCommitted,
        };

        ModelSearch search = ModelSearch.Run(model, checksLiveness: false);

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
