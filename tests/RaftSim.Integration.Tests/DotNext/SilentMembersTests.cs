using Microsoft.AspNetCore.Connections;
using RaftSim.DotNext;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests for which members an election waits.</summary>
public sealed class SilentMembersTests
{
    // Each letter is another member, numbered from 2. It has just responded (r), with a stalled disk (d), has responded half an
    // election timeout ago (o), or never (-).
    [Theory]
    [InlineData("r-", new[] { 3 })]
    [InlineData("ro", new[] { 3 })]
    [InlineData("rr", new int[0])]
    [InlineData("--", new int[0])]
    [InlineData("d-", new int[0])]
    [InlineData("r--", new int[0])]
    [InlineData("rr--", new[] { 4, 5 })]
    [InlineData("rrd-", new[] { 5 })]
    [InlineData("rd--", new int[0])]
    [InlineData("ro--", new int[0])]
    public void A_member_is_left_out_only_while_a_majority_can_vote_without_it(string responses, int[] expected)
    {
        SilentMembers silent = new(ElectionTimeout);
        MonoTime now = default(MonoTime) + ElectionTimeout;
        silent.SetProbing(isProbing: true, now: default);
        foreach ((int index, char response) in responses.Index().Where(static one => one.Item != '-'))
        {
            MonoTime at = response == 'o' ? default(MonoTime) + (ElectionTimeout / 2) : now;
            silent.RecordResponse(DiskOf(index + 2), isDiskStalled: response == 'd', at);
        }

        Assert.Equal(expected.Select(DiskOf), silent.Among(Enumerable.Range(2, responses.Length).Select(DiskOf), now));
    }

    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    [InlineData(39, true)]
    [InlineData(40, false)]
    public void A_member_has_half_a_timeout_to_respond_and_is_asked_again_after_four(int tenths, bool isLeftOut)
    {
        SilentMembers silent = new(ElectionTimeout);
        MonoTime now = default(MonoTime) + (ElectionTimeout * tenths / 10);
        silent.SetProbing(isProbing: true, now: default);
        silent.SetProbing(isProbing: true, now);
        silent.RecordResponse(DiskOf(2), isDiskStalled: false, now);

        Assert.Equal(isLeftOut, silent.Among([DiskOf(2), DiskOf(3)], now).Length > 0);
    }

    [Fact]
    public void A_response_from_before_the_probing_is_not_the_first_one()
    {
        SilentMembers silent = new(ElectionTimeout);
        Assert.False(silent.AwaitsFirstResponse(DiskOf(2)));

        silent.RecordResponse(DiskOf(2), isDiskStalled: false, now: default);
        silent.SetProbing(isProbing: true, now: default);
        Assert.True(silent.AwaitsFirstResponse(DiskOf(2)));

        silent.RecordResponse(DiskOf(2), isDiskStalled: false, now: default);
        Assert.False(silent.AwaitsFirstResponse(DiskOf(2)));
    }

    [Fact]
    public async Task A_follower_stops_asking_a_silent_leader_before_its_election_timeout_and_until_it_responds()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(3);
        cluster.FreezeLeaderAndAdvance();

        await Assert.ThrowsAsync<IOException>(() => ConnectToAsync(1));
        await ConnectToAsync(3);

        cluster.Leader.IsFrozen = false;
        cluster.Step();
        await ConnectToAsync(1);

        async Task ConnectToAsync(int server)
        {
            await using ConnectionContext connection = await cluster[2].Node.Connections
                .ConnectAsync(MemberList.EndPointOf(NameOf(server))).AsTask().DefaultTimeout();
        }
    }
}
