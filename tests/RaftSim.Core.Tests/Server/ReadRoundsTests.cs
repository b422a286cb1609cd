using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests which callers share a read. Source: dissertation §6.4.</summary>
public sealed class ReadRoundsTests
{
    private readonly ReadRounds<string, Round> _rounds = new(static server => new(server));

    [Fact]
    public void Callers_share_only_a_later_request()
    {
        Round first = Join("a", isSent: true), second = Join("a", isSent: false);
        Assert.NotSame(first, second);
        Assert.Same(second, Join("a", isSent: false));
        Assert.Equal("b", Join("b", isSent: true).Server);
        Assert.Same(second, _rounds.Next());

        Round third = Join("a", isSent: false);

        Assert.NotSame(second, third);
        Assert.Equal((third, null), (_rounds.Next(), _rounds.Next()));
        Join("a", isSent: true);
    }

    [Fact]
    public void The_last_caller_cancels_a_request()
    {
        Round sent = Join("a", isSent: true), next = Join("a", isSent: false);
        Join("a", isSent: false);

        Assert.Equal((true, false), (_rounds.Leave(sent), _rounds.Leave(next)));
        Assert.Same(next, Join("a", isSent: false));
        Assert.False(_rounds.Leave(next));
        Assert.Equal((true, null), (_rounds.Leave(next), _rounds.Next()));
    }

    private Round Join(string server, bool isSent)
    {
        Round round = _rounds.Join(server, out bool isFirst);
        Assert.Equal(isSent, isFirst);
        return round;
    }

    private sealed class Round(string server) : ReadRound<string>(server);
}
