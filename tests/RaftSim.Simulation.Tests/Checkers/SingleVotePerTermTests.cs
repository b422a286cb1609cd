using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>
/// Tests elections of server 0 among the voters 0, 1 and 2, while server 3 runs on a copy of server 1's directory.
/// </summary>
public sealed class SingleVotePerTermTests
{
    private static readonly ServerAddress CopyAddress = new("copy:1");
    private readonly SingleVotePerTerm _checker = new(server => server == 3);

    [Fact]
    public void A_leader_by_the_vote_of_a_copy_is_detected()
    {
        Grant(voter: 1, term: 5, isCopy: true);
        string message = Caught(_checker, () => _checker.Observe(Leads(0, 5)));
        Assert.Contains("leads term 5 by the vote of a clone of id1", message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_vote_of_a_copy_that_is_not_needed_does_no_harm()
    {
        Grant(voter: 1, term: 5, isCopy: true);
        Grant(voter: 2, term: 5, isCopy: false);
        _checker.Observe(Leads(0, 5));
    }

    [Fact]
    public void Votes_of_another_term_do_not_count()
    {
        Grant(voter: 2, term: 4, isCopy: false);
        Grant(voter: 1, term: 5, isCopy: true);
        Caught(_checker, () => _checker.Observe(Leads(0, 5)));

        Grant(voter: 2, term: 6, isCopy: false);
        _checker.Stopped(0);
        Grant(voter: 1, term: 6, isCopy: true);
        Caught(_checker, () => _checker.Observe(Leads(0, 6)));
    }

    [Fact]
    public void A_copy_that_leads_is_detected() => Caught(_checker, () => _checker.Observe(Leads(3, 5)));

    [Theory]
    [InlineData(Suffrage.Voter, true)]
    [InlineData(Suffrage.NonVoter, false)]
    public void A_copy_that_is_given_a_vote_is_detected(Suffrage suffrage, bool isWrong)
    {
        Grant(voter: 1, term: 5, isCopy: true);
        Configuration all = Members([0, 1, 2]);
        Configuration changed = new(
            [all.Servers[0], all.Servers[1] with { Address = CopyAddress, Suffrage = suffrage }, all.Servers[2]]);
        ServerObservation seen = new Forge(2).Say(term: 5, configuration: changed);
        seen = WithStatus(seen, seen.Now, changes: RaftChanges.Configuration);
        Assert.Equal(isWrong, Record.Exception(() => _checker.Observe(seen)) is ViolationException);
    }

    private static ServerObservation Leads(int server, ulong term) =>
        new Forge(server).Say(term: term, role: RaftRole.Leader, configuration: Members([0, 1, 2]), vote: $"id{server}");

    // Sends a vote to server 0, which receives it.
    private void Grant(int voter, ulong term, bool isCopy)
    {
        Envelope vote = Carry(
            new RaftMessage
            {
                Kind = RaftMessageKind.VoteReply, From = new ServerId($"id{voter}"), To = new ServerId("id0"), Term = new(term),
            },
            new DiskId(1, (ulong)voter));
        vote = isCopy ? vote with { FromAddress = CopyAddress } : vote;
        _checker.Sent(isCopy ? 3 : voter, vote);
        _checker.Received(0, vote);
    }
}
