using System.Runtime.CompilerServices;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests the decisions of a client session without a cluster.</summary>
public sealed class SessionCallsTests
{
    private readonly SessionCalls _calls = new(() => 1, Duration.Milliseconds(900), retryFor: Duration.Zero, window: 1);

    [Fact]
    public void An_abandoned_command_is_released_at_once()
    {
        SessionCall running = _calls.Propose(default, At(0));
        SessionCall first = _calls.Propose(default, At(0));
        WeakReference payload = ProposeAndAbandon();
        SessionCall last = _calls.Propose(default, At(0));

        GC.Collect();

        Assert.False(payload.IsAlive);
        Assert.Same(first, Assert.Single(_calls.End(running)));
        Assert.Same(last, Assert.Single(_calls.End(first)));
    }

    [Theory]
    [InlineData(299, 300)]
    [InlineData(300, 1_300)]
    public void Only_a_renewal_that_was_due_is_followed_by_a_pause(long failedAt, long next)
    {
        FailRenewal(ServerErrorKind.NoLeader, At(failedAt));
        Assert.Equal(At(next), _calls.RenewAt);
    }

    [Fact]
    public void A_session_that_is_gone_is_not_renewed()
    {
        FailRenewal(ServerErrorKind.SessionGone, At(100));
        FailRenewal(ServerErrorKind.NoLeader, At(400));
        Assert.Equal(MonoTime.Never, _calls.RenewAt);
    }

    private static MonoTime At(long milliseconds) => new(Duration.Milliseconds(milliseconds).Nanos);

    private void FailRenewal(ServerErrorKind kind, MonoTime now) =>
        Assert.NotNull(_calls.HandleReply(_calls.Renew(now), new ErrorReply(kind, "failed"), now));

    // No local variable of the test may refer to the payload.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference ProposeAndAbandon()
    {
        byte[] payload = new byte[16];
        Assert.Empty(_calls.End(_calls.Propose(payload, At(0))));
        return new WeakReference(payload);
    }
}
