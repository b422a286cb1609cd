using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that retries do not fill a slow link, and stay prompt on a fast one.</summary>
public sealed class SlowLinkTests
{
    private const int Chunks = 8;
    private const int StateBytes = 2_000_000;

    private readonly SimWorld _world = new(seed: 43, servers: 3, new SimOptions
    {
        StateMachine = () => new StubStateMachine { SnapshotBytes = StateBytes },
        Configure = (_, options) => options with
        {
            SnapshotEntries = 10, TrailingEntries = 0, SnapshotChunkBytes = 256 << 10, ReconciliationEnabled = false,
        },
    });

    // The link is modelled for chunks alone, because they have a connection of their own.
    [Theory]
    [InlineData(10, 0)]
    [InlineData(5_800, 2)]
    [InlineData(9_000, 3)]
    public void A_snapshot_needs_few_duplicate_chunks(int chunkMilliseconds, int duplicatesMax)
    {
        int sent = 0;
        Duration busyUntil = default;
        Fetch(envelope =>
        {
            if (envelope.Message.Body is not SnapshotChunk)
            {
                return Verdict.Keep;
            }

            sent++;
            busyUntil = (busyUntil > _world.Now ? busyUntil : _world.Now) + Duration.Milliseconds(chunkMilliseconds);
            return Verdict.Delay(busyUntil - _world.Now);
        });

        Assert.InRange(sent, Chunks, Chunks + duplicatesMax);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public void A_lost_request_on_a_fast_link_is_repeated_soon(ulong chunk)
    {
        List<Duration> requestedAt = [];
        Fetch(envelope =>
        {
            if ((envelope.Message.Body as SnapshotRequest)?.Chunk != chunk)
            {
                return Verdict.Keep;
            }

            requestedAt.Add(_world.Now);
            return requestedAt.Count == 1 ? Verdict.Drop : Verdict.Keep;
        });

        Assert.InRange((requestedAt[1] - requestedAt[0]).ToTimeSpan().TotalSeconds, 0, 1.2);
    }

    [Theory]
    [InlineData(100, 7, 10)]
    [InlineData(300_000, 3, 5)]
    public void Only_a_large_command_of_a_session_is_forwarded_with_backoff(int bytes, int copiesMin, int copiesMax)
    {
        int follower = (_world.AwaitLeader() + 1) % 3;
        SimRequest open = _world.Request(follower, new OpenSessionRequest(Duration.Seconds(60)));
        _world.RunFor(Duration.Seconds(1));
        SessionNumber number = new(Assert.IsType<SessionReply>(open.Reply).Session, 1, 1);
        int copies = 0;
        _world.Network.Rule = (_, _, envelope) =>
        {
            bool isCopy = envelope.Message.Body is ForwardedRequest { Request: ProposeRequest };
            copies += isCopy ? 1 : 0;
            return isCopy ? Verdict.Drop : Verdict.Keep;
        };

        _world.Request(follower, new ProposeRequest(new byte[bytes]) { Session = number });
        _world.RunFor(Duration.Seconds(10));

        Assert.InRange(copies, copiesMin, copiesMax);
    }

    private void Fetch(Func<Envelope, Verdict> link)
    {
        int leader = _world.AwaitLeader();
        int follower = (leader + 1) % 3;
        _world.RunFor(Duration.Seconds(1));
        _world.Crash(follower);
        for (int i = 0; i < 30; i++)
        {
            _world.Propose(leader, new byte[8]);
        }

        _world.RunFor(Duration.Seconds(3));
        _world.Network.Rule = (_, _, envelope) => link(envelope);
        _world.Restart(follower);
        Assert.True(_world.RunUntil(() => _world.Status(follower).Applied == _world.Committed, Duration.Seconds(300)));
    }
}
