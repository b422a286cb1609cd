using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>
/// Tests reads against the entries that were committed when the caller sent the request. Source: dissertation §6.4.
/// </summary>
public sealed class ReadsSeeCommitsTests
{
    private readonly CommitHistory _history = new();
    private readonly ReadsSeeCommits _reads;

    /// <summary>Starts with three committed entries that have not been reported to any caller.</summary>
    public ReadsSeeCommitsTests()
    {
        _reads = new(_history);
        _history.Record(new Forge(0).Say(append: [Entry(1, 1), Entry(2, 1), Entry(3, 1)], commit: 3));
    }

    [Fact]
    public void An_answer_older_than_the_commit_index_is_detected()
    {
        QueryRequest query = Ask("q");
        string message = Caught(_reads, () => Answer(query, 2));
        Assert.Contains("as of index 2, but 3 was committed", message, StringComparison.Ordinal);
        Answer(query, 3);
    }

    [Fact]
    public void Reads_are_checked_only_against_their_guarantees()
    {
        QueryRequest stale = new(Encoding.UTF8.GetBytes("stale"), Stale: true);
        _reads.Requested(0, stale);
        Answer(stale, 1);
    }

    [Fact]
    public void Queries_with_the_same_bytes_are_distinguished()
    {
        QueryRequest early = Ask("same");
        _history.Record(new Forge(1).Say(append: [Entry(1, 1), Entry(2, 1), Entry(3, 1), Entry(4, 1)], commit: 4));
        QueryRequest late = Ask("same");
        Answer(early, 3);
        Assert.Contains("but 4 was committed", Caught(_reads, () => Answer(late, 3)), StringComparison.Ordinal);
    }

    private QueryRequest Ask(string text)
    {
        QueryRequest query = new(Encoding.UTF8.GetBytes(text));
        _reads.Requested(0, query);
        return query;
    }

    private void Answer(QueryRequest query, ulong index) =>
        _reads.Replied(new ReplyObservation(1, query, new QueryReply(new LogIndex(index), default)));
}
