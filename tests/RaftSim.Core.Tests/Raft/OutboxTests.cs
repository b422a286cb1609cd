using RaftSim.Raft;

namespace RaftSim.Core.Tests.Raft;

/// <summary>Messages that wait for the disk. Dissertation figure 3.1.</summary>
public sealed class OutboxTests
{
    [Fact]
    public void Messages_are_sent_when_their_batch_is_durable()
    {
        var outbox = new Outbox();
        for (ulong i = 1; i <= 40; i++)
        {
            outbox.Post(SingleServer.Vote(2, i, 1, 1), barrier: i % 3, durable: 0);
        }

        AssertEach(Take(outbox), t => Assert.Equal(0UL, t % 3));
        outbox.Release(1);
        Assert.Equal(Enumerable.Range(0, 14).Select(i => (3 * (ulong)i) + 1), Take(outbox));
        Assert.True(outbox.IsEmpty);
        outbox.Release(2);
        Assert.Equal(Enumerable.Range(0, 13).Select(i => (3 * (ulong)i) + 2), Take(outbox));
    }

    [Fact]
    public void Waiting_acknowledgements_merge()
    {
        var outbox = new Outbox();
        outbox.Post(SingleServer.AppendReply(2, 1, 5), 1, 0);
        outbox.Post(SingleServer.AppendReply(2, 1, 7), 1, 0);
        outbox.Post(SingleServer.AppendReply(2, 1, 6), 1, 0);
        outbox.Post(SingleServer.AppendReply(2, 1, 8), 2, 0);
        outbox.Post(SingleServer.Rejection(2, 1, 9, 1, 1), 2, 0);
        outbox.Post(SingleServer.AppendReply(2, 2, 9), 2, 0);
        outbox.Post(SingleServer.AppendReply(2, 2, 9) with { AddedAt = new LogIndex(4) }, 2, 0);
        outbox.Release(2);
        Assert.Equal([7UL, 8UL, 9UL, 9UL, 9UL], outbox.Take().ToArray().Select(m => m.Index.Value));
    }

    // While a disk is full, heartbeats add no memory. One reply per leader and kind waits, the latest.
    [Fact]
    public void Waiting_confirmations_merge()
    {
        var outbox = new Outbox();
        for (ulong round = 1; round <= 100; round++)
        {
            outbox.Post(SingleServer.HeartbeatReply(2, 1) with { Round = round }, 1, 0);
            outbox.Post(SingleServer.AppendReply(2, 1, round), 1, 0);
        }

        outbox.Release(1);
        Assert.Equal([(100UL, 0UL), (0UL, 100UL)], outbox.Take().ToArray().Select(m => (m.Round, m.Index.Value)));
    }

    [Fact]
    public void Acknowledgements_beyond_a_batch_wait_for_the_next()
    {
        var outbox = new Outbox();
        outbox.Post(SingleServer.Vote(2, 5, 9, 1), 1, 0);
        outbox.Post(SingleServer.AppendReply(2, 1, 7), 1, 0);
        outbox.Postpone(1, new LogIndex(6));
        outbox.Release(1);
        Assert.Equal(RaftMessageKind.Vote, Assert.Single(outbox.Take().ToArray()).Kind);
        outbox.Release(2);
        Assert.Equal(7UL, Assert.Single(outbox.Take().ToArray()).Index.Value);
    }

    [Fact]
    public void A_new_term_drops_the_waiting_messages()
    {
        var outbox = new Outbox();
        outbox.Post(SingleServer.AppendReply(2, 1, 7), 1, 0);
        outbox.DropDeferred();
        outbox.Release(1);
        Assert.True(outbox.IsEmpty);
    }

    private static ulong[] Take(Outbox outbox) => outbox.Take().ToArray().Select(m => m.Term.Value).ToArray();
}
