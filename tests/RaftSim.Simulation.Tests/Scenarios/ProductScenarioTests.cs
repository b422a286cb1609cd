using RaftSim.Simulation.Scenarios;

namespace RaftSim.Simulation.Tests.Scenarios;

/// <summary>Tests the lines about the product, its timing, and the names and roles of servers.</summary>
public sealed class ProductScenarioTests
{
    [Theory]
    [InlineData("servers s1 s2 s3 s4;product Nomad;leads s2;down s4;waiting s1 healthy 3s",
        "down s4;leads s2;waiting s1 healthy 3s")]
    [InlineData("product Nomad Enterprise;timing Raft-Multiplier=5 leave_on_terminate=TRUE",
        "product nomad-enterprise;timing raft_multiplier=5 leave_on_terminate=true;for 3m0s")]
    [InlineData("for 20s;product nomad", "for 20s")]
    [InlineData("timing election-timeout=3s;timing FailureTimeout=20S", "timing ElectionTimeout=3s FailureTimeout=20s;for 1m0s")]
    [InlineData("servers 3;down s2;name a s0;name b s1;name c s2", "servers a b c;down c")]
    [InlineData("servers 1;name 7 s0", "servers 1;name 7 s0")]
    public void A_scenario_is_written_as_it_is_read(string lines, string expected)
    {
        string written = Parse(lines).ToString();
        AssertEach(expected.Split(';'), line => Assert.Contains(line, written.Split('\n')));
        Assert.Equal(written, SimScenario.Parse(written).ToString());
    }

    [Theory]
    [InlineData("servers s1 s2 s3", "s4 s5")]
    [InlineData("servers db-08 db-10 db-09", "db-11 db-12")]
    [InlineData("servers red green blue", "s3 s4")]
    [InlineData("servers 3", "s3 s4")]
    public void Added_servers_fit_the_cluster(string servers, string names)
    {
        ScenarioCluster cluster = Parse($"{servers};version 1.9.3;at 1s add 2").Cluster;
        Assert.Equal(names, $"{cluster.NameOf(3)} {cluster.NameOf(4)}");
        Assert.Equal(("1.9.3", "1.9.3"), (cluster.At(3).Version, cluster.At(4).Version));
    }

    [Fact]
    public void A_given_cluster_brings_its_product()
    {
        SimScenario cluster = Parse("servers a b c;product nomad;timing raft_multiplier=2 leave_on_terminate=true;leads b");
        const string Question = "timing raft_multiplier=3\nleads s0\nat 2m stop a";
        Assert.True(SimScenario.TryRead(Question, cluster, out SimScenario asked, out _));
        Assert.Equal((Product.Nomad, 1), (asked.Cluster.Product, asked.Cluster.Leader));
        Assert.Equal("raft_multiplier=3 leave_on_terminate=true", asked.Cluster.Timing.Format(Product.Nomad));
    }

    [Theory]
    [InlineData("product consul", "must be one of raftsim, nomad, nomad-enterprise")]
    [InlineData("product nomad;at 1s full-disk s0", "full-disk is not modelled for Nomad: it needs product raftsim")]
    [InlineData("at 1s slow-link s0 s1 5;product nomad", "slow-link is not modelled for Nomad: use delay")]
    [InlineData("product nomad;faults crash", "faults is not modelled for Nomad")]
    [InlineData("swarm;product nomad-enterprise", "swarm is not modelled for Nomad Enterprise")]
    [InlineData("timing raft_multiplier=2", "is not a timing setting of RaftSim")]
    [InlineData("product nomad;timing ElectionTimeout=2s", "is not a timing setting of Nomad")]
    [InlineData("product nomad;timing raft_multiplier=11", "must be from 1 to 10")]
    [InlineData("timing ElectionTimeout=0s", "must be a time from 1ms to 1h")]
    [InlineData("timing HeartbeatInterval=900ms", "HeartbeatInterval")]
    [InlineData("leads s0;down s0", "the leader must be up and have a vote")]
    [InlineData("leads s0;leads s1", "appears twice")]
    [InlineData("waiting s0 s1 s2", "at least one server must have a vote")]
    [InlineData("waiting s0 healthy long", "healthy must be followed by a time")]
    [InlineData("servers a b A", "'A' already means something else")]
    [InlineData("servers a leader", "'leader' already means something else")]
    [InlineData("at 1s delay s0 150", "'150' must be a time from 0ms")]
    [InlineData("at 1s delay s0 | 5ms", "must be: delay WHO")]
    public void An_impossible_line_is_refused(string lines, string rule) =>
        Assert.Contains(rule, Assert.Throws<FormatException>(() => Parse(lines)).Message, StringComparison.Ordinal);

    [Fact]
    public void A_scenario_about_Nomad_has_no_world() => Assert.StartsWith(
        "product nomad: ", Assert.Throws<InvalidOperationException>(() => Parse("product nomad").Run()).Message,
        StringComparison.Ordinal);

    private static SimScenario Parse(string lines) => SimScenario.Parse(lines.Replace(';', '\n'));
}
