using RaftSim.Autopilot;
using RaftSim.Core.Tests.Raft;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests how many voters the configuration records while servers are removed, leave and return.</summary>
public sealed class UpgradeVoterRecordTests
{
    private Configuration _configuration = new(
        [.. Enumerable.Range(1, 3).Select(i => new ConfiguredServer(
            TestCluster.Id(i), new(TestCluster.Address(i)), new(1, (ulong)i), Suffrage.Voter, new(1)))]);

    // All servers run one version.
    private AutopilotState _state = new() { Upgrade = new() };

    private int Recorded => _configuration.Upgrade.Voters;

    [Fact]
    public void A_voter_that_returns_counts_again()
    {
        Remove(3, isWanted: true);
        Assert.Equal(2, Recorded);
        Add(3);
        Assert.Equal(3, Recorded);
        Promote(3);
        Assert.Equal(0, Recorded);

        Remove(2, isWanted: false);
        Assert.Equal(3, Recorded);
        Remove(2, isWanted: true);
        Assert.Equal(2, Recorded);
        Add(2);
        Assert.Equal(3, Recorded);
    }

    // On DotNext, a leader may fail between the member list and the configuration of a removal.
    [Theory]
    [InlineData(true, 3)]
    [InlineData(false, 0)]
    public void A_demotion_for_an_unknown_reason_keeps_the_count(bool isUnrecorded, int recorded)
    {
        Change(new(ConfigurationChangeKind.Demote, TestCluster.Id(3)) { IsUnrecorded = isUnrecorded }, isWanted: false);
        Assert.Equal(recorded, Recorded);

        Remove(3, isWanted: false);
        Assert.Equal(recorded, Recorded);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_operator_can_retire_a_voter_that_was_demoted_for_an_unknown_reason(bool wasPruned)
    {
        Change(new(ConfigurationChangeKind.Demote, TestCluster.Id(3)) { IsUnrecorded = true }, isWanted: false);
        if (wasPruned)
        {
            Remove(3, isWanted: false);
        }

        Remove(3, isWanted: true);

        Assert.Equal(2, Recorded);
    }

    [Fact]
    public void Only_missed_voters_can_be_abandoned()
    {
        Add(4);
        Remove(4, isWanted: false);
        Remove(3, isWanted: false);
        Add(5);
        Promote(5);
        Remove(2, isWanted: false);
        Assert.Equal(3, Recorded);

        Remove(3, isWanted: true);
        Remove(4, isWanted: true);
        Assert.Equal(3, Recorded);
        Assert.Empty(_configuration.GivenUp);
    }

    [Fact]
    public void A_replaced_voter_does_not_count_again()
    {
        Add(4);
        Remove(1, isWanted: true);
        Assert.Equal(3, Recorded);
        Promote(4);
        Remove(2, isWanted: true);
        Add(5);
        Promote(5);
        Add(1);
        Add(2);
        Assert.Equal(0, Recorded);
    }

    [Fact]
    public void A_former_voter_takes_only_its_own_place()
    {
        Remove(3, isWanted: true);
        Remove(2, isWanted: false);
        Add(2);
        Promote(2);
        Assert.Equal(0, Recorded);
        Add(3);
        Assert.Equal(3, Recorded);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_replica_is_not_missed(bool isDemoted)
    {
        _state = _state with
        {
            Servers =
            [
                new AutopilotServerState
                {
                    Server = new AutopilotServer
                    {
                        Id = TestCluster.Id(3),
                        Version = "1.0",
                        Meta = new Dictionary<string, string> { [ServerTraits.NonVoterTag] = "1" },
                    },
                },
            ],
        };
        Remove(2, isWanted: false);
        Assert.Equal(3, Recorded);
        if (isDemoted)
        {
            Change(new(ConfigurationChangeKind.Demote, TestCluster.Id(3)), false);
            Assert.Equal(2, Recorded);
        }
        else
        {
            Remove(3, isWanted: false);
            Assert.Equal(2, Recorded);
            Add(3, isReplica: true);
            Assert.Equal(2, Recorded);
        }
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 2)]
    public void A_voter_that_returns_as_a_replica_is_not_missed(bool isWanted, int recorded)
    {
        Remove(3, isWanted);
        Add(3, isReplica: true);
        Assert.Equal(recorded, Recorded);
        Add(4);
        Promote(4);
        Assert.Equal(0, Recorded);
    }

    [Fact]
    public void A_replaced_voter_that_returns_as_a_replica_changes_nothing()
    {
        _state = _state with { Upgrade = new() { Start = new(3, "1.1") } };
        Add(4);
        Remove(3, isWanted: false);
        Promote(4);
        Add(3, isReplica: true);
        Assert.Equal(3, Recorded);
    }

    private void Add(int id, bool isReplica = false) => Change(
        new(ConfigurationChangeKind.AddNonVoter, TestCluster.Id(id), new(TestCluster.Address(id)), new(1, (ulong)id)),
        false,
        isReplica);

    private void Promote(int id) => Change(new(ConfigurationChangeKind.Promote, TestCluster.Id(id)), false);

    private void Remove(int id, bool isWanted) =>
        Change(new(ConfigurationChangeKind.Remove, TestCluster.Id(id)) { MayReturn = !isWanted }, isWanted);

    private void Change(in ConfigurationChange change, bool isWanted, bool isReplica = false)
    {
        ConfigurationChange recorded = UpgradeVoterRecord.AttachTo(change, _configuration, _state, isWanted, isReplica);
        Assert.Equal(
            ProposeResult.Accepted, ConfigurationRules.Apply(_configuration, recorded, new(9), out _configuration));
    }
}
