using RaftSim.Raft;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

public sealed class ConfigurationSafetyTests
{
    private readonly List<Configuration> _known = [];
    private readonly ConfigurationSafety _checker;

    public ConfigurationSafetyTests() => _checker = new ConfigurationSafety(payload => _known[payload.Span[0]]);

    // A change of more than one server at a time is detected (dissertation §4.1).
    [Fact]
    public void A_change_of_two_servers_is_detected()
    {
        Forge a = new(0);
        _checker.Observe(a.Say(configuration: Members([0]), append: [Change(1, 1, Members([0, 1, 2]))]));
        _checker.Observe(a.Say(configuration: Members([0]), append: [Change(2, 1, Members([0, 1, 2], 3))]));
        _checker.Observe(a.Say(configuration: Members([0]), append: [Change(3, 1, Members([0, 1, 2, 3]))]));
        Caught(_checker, () => _checker.Observe(a.Say(append: [Change(4, 1, Members([0, 1]))])));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_lost_name_is_detected(bool wasAbsent)
    {
        Forge a = new(0);
        Configuration unnamed = Members([0, 1]);
        ConfiguredServer joined = unnamed.Servers[1] with { JoinedAs = "s1.global" };
        Configuration named = wasAbsent
            ? new(unnamed.Servers[..1]) { Absent = [new(joined.Id, joined.Disk) { JoinedAs = joined.JoinedAs }] }
            : new([unnamed.Servers[0], joined]);
        _checker.Observe(a.Say(configuration: Members([0]), append: [Change(1, 1, named)]));
        Assert.Contains(
            "became a member", Caught(_checker, () => _checker.Observe(a.Say(append: [Change(2, 1, unnamed)]))),
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_configuration_without_voters_is_detected()
    {
        Forge a = new(0);
        _checker.Observe(a.Say(configuration: Members([0]), append: [Change(1, 1, Members([0]))]));
        Caught(_checker, () => _checker.Observe(a.Say(append: [Change(2, 1, Members([], 0))])));
    }

    // A change that starts before the previous one is committed is detected (dissertation §4.1).
    [Fact]
    public void A_change_on_top_of_one_that_is_not_committed_is_detected()
    {
        Forge a = new(0);
        LogEntry first = Change(1, 1, Members([0, 1, 2]));
        _checker.Observe(a.Say(term: 1, role: RaftRole.Leader, configuration: Members([0]), append: [first], commit: 1));
        _checker.Observe(a.Say(configuration: Members([0]), append: [Change(2, 1, Members([0, 1, 2], 3))]));
        Caught(_checker, () => _checker.Observe(a.Say(append: [Change(3, 1, Members([0, 1, 2]))])));
    }

    // A change by a leader that has not committed an entry of its own term is detected (Ongaro's amendment of 2015).
    [Fact]
    public void A_change_before_a_commit_of_the_own_term_is_detected()
    {
        Forge a = new(0);
        _checker.Observe(a.Say(term: 1, configuration: Members([0]), append: [Change(1, 1, Members([0, 1, 2]))], commit: 1));
        _checker.Observe(a.Say(term: 2, role: RaftRole.Leader, append: [Entry(2, 2)]));
        Caught(_checker, () => _checker.Observe(a.Say(append: [Change(3, 2, Members([0, 1, 2], 3))])));
    }

    [Fact]
    public void A_change_that_was_rolled_back_is_forgotten()
    {
        Forge a = new(0);
        LogEntry first = Change(1, 1, Members([0, 1, 2]));
        _checker.Observe(a.Say(configuration: Members([0]), append: [first, Change(2, 1, Members([0, 1, 2], 3))]));
        _checker.Observe(a.Say(configuration: Members([0]), truncateFrom: 2, append: [Change(2, 2, Members([0, 1]))]));
    }

    // A server must use the last configuration in its log, from the moment it is appended until it is truncated
    // (dissertation §4.1).
    [Fact]
    public void A_configuration_that_is_not_the_last_of_the_log_is_detected()
    {
        Forge a = new(0);
        Caught(_checker, () => _checker.Observe(a.Say(append: [Change(1, 1, Members([0, 1, 2]))])));
        Forge b = new(1);
        _checker.Observe(b.Say(configuration: Members([0]), append: [Change(1, 1, Members([0, 1, 2]))]));
        _checker.Observe(b.Say(configuration: Members([0]), append: [Change(2, 1, Members([0, 1, 2], 3))]));
        Assert.Contains(
            "is at 1", Caught(_checker, () => _checker.Observe(b.Say(truncateFrom: 2))), StringComparison.Ordinal);
    }

    private LogEntry Change(ulong index, ulong term, Configuration configuration)
    {
        _known.Add(configuration);
        return new LogEntry(
            new LogIndex(index), new Term(term), EntryKind.Configuration, new[] { (byte)(_known.Count - 1) });
    }

    [Fact]
    public void A_configuration_of_other_servers_is_not_that_of_all()
    {
        Configuration all = Members([0, 1, 2]);
        Assert.True(Liveness.HasExactly(Members([2, 1, 0]), all.Servers));
        Assert.False(Liveness.HasExactly(Members([0, 1]), all.Servers));
        Assert.False(Liveness.HasExactly(Members([0, 1, 2, 3]), all.Servers));
        Assert.False(Liveness.HasExactly(Members([0, 1, 3]), all.Servers));
        Assert.False(Liveness.HasExactly(Members([0, 1], 2), all.Servers));
        ConfiguredServer last = all.Servers[2];
        Assert.False(Liveness.HasExactly(
            new Configuration([all.Servers[0], all.Servers[1], last with { Disk = new(9, 9) }]), all.Servers));
        Assert.False(Liveness.HasExactly(
            new Configuration([all.Servers[0], all.Servers[1], last with { Address = new("elsewhere:1") }]), all.Servers));
    }
}
