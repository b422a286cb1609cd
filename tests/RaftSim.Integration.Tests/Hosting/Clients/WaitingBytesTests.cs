using Microsoft.Extensions.Time.Testing;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the budgets of requests that have not reached a server's loop.</summary>
[Deterministic]
public sealed class WaitingBytesTests
{
    private const int Budget = 100_000;

    private static readonly byte[] _command = new byte[60_000];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_session_refuses_commands_beyond_its_budget(bool isInjected)
    {
        TaskCompletionSource<ServerReply> applied = new();
        StubOperator server = new((request, _) => request switch
        {
            ProposeRequest => applied.Task,
            OpenSessionRequest => Task.FromResult<ServerReply>(new SessionReply(new(1))),
            _ => Task.FromResult<ServerReply>(new DoneReply()),
        });
        ClientSessionOptions options = new() { KeepsAlive = false, Time = new FakeTimeProvider(), WaitingBytesMax = Budget };
        await using ClientSession session =
            isInjected ? ClientSession.AutoReopening(server, options) : await ClientSession.OpenAsync([server], options);
        Task[] waiting = [session.ApplyAsync(_command), session.ApplyAsync(_command)];

        Task refused = session.ApplyAsync(_command);
        applied.SetResult(new CommandReply(new(2), default));

        Assert.Equal(RaftRequestError.Busy, (await Assert.ThrowsAsync<RaftRequestException>(() => refused)).Error);
        await Task.WhenAll(waiting);
        await session.ApplyAsync(_command);
    }

    [Fact]
    public void An_inbox_drops_forwarded_requests_beyond_its_budget()
    {
        Inbox inbox = new(new MonotonicClock(new FakeTimeProvider()), receivedMax: 10, Budget);
        Envelope forwarded = default(Envelope) with
        {
            Message = ServerMessage.Of(new ForwardedRequest(default, new ProposeRequest(_command)) { Term = new(1) }),
        };

        Assert.Equal([true, true, false], Enumerable.Range(0, 3).Select(_ => inbox.TryPostReceived(forwarded)));

        Assert.True(inbox.TryTake(MonoTime.Never, out _));
        Assert.True(inbox.TryPostReceived(forwarded));
    }
}
