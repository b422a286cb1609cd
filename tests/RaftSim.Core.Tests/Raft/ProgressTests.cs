using RaftSim.Raft;

namespace RaftSim.Core.Tests.Raft;

/// <summary>Dissertation §3.5 and §10.2.1: what a leader knows of a follower with a log of any length.</summary>
public sealed class ProgressTests
{
    private static readonly MonoTime Now = new(5);

    [Fact]
    public void A_new_follower_is_probed_once_at_a_time()
    {
        Progress p = New(last: 10);
        Assert.Equal((ProgressState.Probe, 0UL, 11UL, true), (p.State, p.Match.Value, p.Next.Value, p.MaySend));

        p.Sent(2, new LogIndex(10));
        Assert.Equal((11UL, false), (p.Next.Value, p.MaySend));
    }

    [Fact]
    public void A_match_starts_the_pipeline()
    {
        Progress p = New(last: 10);
        p.Sent(0, new LogIndex(4));
        Assert.True(p.Accepted(new LogIndex(10)));
        Assert.Equal((ProgressState.Replicate, 10UL, 11UL), (p.State, p.Match.Value, p.Next.Value));

        p.Sent(3, new LogIndex(10));
        p.Sent(2, new LogIndex(12));
        Assert.Equal((16UL, false, 12UL), (p.Next.Value, p.MaySend, p.CommitSent.Value));
        Assert.True(p.Accepted(new LogIndex(13)));
        Assert.True(p.MaySend);
        Assert.False(p.Accepted(new LogIndex(12)));
        Assert.Equal(13UL, p.Match.Value);
    }

    [Fact]
    public void Only_the_answer_to_the_last_probe_moves_it()
    {
        Progress p = New(last: 10);
        p.Sent(0, LogIndex.Zero);
        Assert.False(p.IsFreshRejection(new LogIndex(9)));
        Assert.True(p.IsFreshRejection(new LogIndex(10)));

        p.Rejected(new LogIndex(6));
        Assert.Equal((7UL, true), (p.Next.Value, p.MaySend));
        Assert.False(p.IsFreshRejection(new LogIndex(10)));
    }

    // A refusal in the pipeline means that messages were lost, so the leader returns to the match. Refusals from
    // before the match are stale.
    [Fact]
    public void A_refusal_in_the_pipeline_goes_back_to_the_match()
    {
        Progress p = New(last: 10);
        p.Accepted(new LogIndex(10));
        p.Sent(2, new LogIndex(10));
        p.Sent(2, new LogIndex(10));
        Assert.False(p.IsFreshRejection(new LogIndex(10)));
        Assert.False(p.IsFreshRejection(new LogIndex(15)));
        Assert.True(p.IsFreshRejection(new LogIndex(12)));

        p.Rejected(new LogIndex(3));
        Assert.Equal((ProgressState.Probe, 11UL, true, 0UL), (p.State, p.Next.Value, p.MaySend, p.CommitSent.Value));
    }

    [Fact]
    public void A_ping_is_due_when_nothing_moves_between_two_heartbeats()
    {
        Progress p = New(last: 10);
        p.Accepted(new LogIndex(10));
        p.Sent(2, new LogIndex(10));
        p.RecordHeartbeatReply(0, new LogIndex(12));
        Assert.False(p.IsPingDue);
        p.RecordHeartbeatReply(0, new LogIndex(12));
        Assert.True(p.IsPingDue);

        p.Sent(0, new LogIndex(10));
        Assert.False(p.IsPingDue);
        p.Accepted(new LogIndex(12));
        p.RecordHeartbeatReply(0, new LogIndex(12));
        p.RecordHeartbeatReply(0, new LogIndex(12));
        Assert.False(p.IsPingDue);
    }

    [Fact]
    public void An_unreachable_follower_waits_for_a_sign_of_life()
    {
        Progress p = New(last: 10);
        p.Accepted(new LogIndex(10));
        p.Sent(2, new LogIndex(10));

        p.Unreachable();
        Assert.Equal((ProgressState.Probe, 11UL, false), (p.State, p.Next.Value, p.MaySend));
        p.RecordHeartbeatReply(0, new LogIndex(12));
        Assert.True(p.IsPingDue);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(8)]
    [InlineData(20)]
    public void Inflights_are_freed_in_order(int max)
    {
        var inflights = new Inflights(max);
        var model = new Queue<ulong>();
        var prng = new Prng(3);
        for (ulong i = 1; i < 500; i++)
        {
            if (prng.Chance(2, 3) && !inflights.IsFull)
            {
                inflights.Add(new LogIndex(i));
                model.Enqueue(i);
            }
            else if (model.Count > 0)
            {
                ulong match = model.ElementAt((int)prng.Below((ulong)model.Count));
                inflights.FreeThrough(new LogIndex(match));
                while (model.Count > 0 && model.Peek() <= match)
                {
                    model.Dequeue();
                }
            }

            Assert.Equal((model.Count, model.Count == max), (inflights.Count, inflights.IsFull));
        }

        inflights.Clear();
        Assert.Equal(0, inflights.Count);
    }

    private static Progress New(ulong last) => new(TestCluster.Configured(2), new LogIndex(last), 2, Now);
}
