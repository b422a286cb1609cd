using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>The replies that a leader keeps for retransmitted writes.</summary>
public sealed class ReplyCacheTests
{
    private readonly ReplyCache _cache = new();

    [Fact]
    public void Results_evict_older_results_but_no_refusal()
    {
        CommandReply large = new(new(1), new byte[ReplyCache.BytesMax / 2]);
        Add(1, Proposer.Busy);
        Add(2, large);
        Add(3, large);

        Assert.Equal(Proposer.Busy, Find(1));
        Assert.Null(Find(2));
        Assert.Same(large, Find(3));
    }

    [Fact]
    public void Empty_replies_count_towards_the_limit()
    {
        for (ulong sequence = 1; sequence <= 100_000; sequence++)
        {
            Add(sequence, new DoneReply());
        }

        Assert.Null(Find(1));
        Assert.NotNull(Find(90_000));
    }

    // A write that was refused in one term is forwarded again in the next, with the same id.
    [Fact]
    public void A_reply_belongs_to_its_term()
    {
        Add(1, new ErrorReply(ServerErrorKind.NotLeader, "not the leader"));

        Assert.Null(Find(1, term: 2));
    }

    private static CommandId Id(ulong sequence) => new(new("origin"), 7, sequence);

    private void Add(ulong sequence, ServerReply reply) => _cache.Add(new(Id(sequence), reply) { Term = new(1) });

    private ServerReply? Find(ulong sequence, ulong term = 1) =>
        _cache.Find(new(Id(sequence), new ProposeRequest(default)) { Term = new(term) })?.Reply;
}
