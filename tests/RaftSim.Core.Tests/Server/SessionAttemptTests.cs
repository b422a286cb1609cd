using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests how a session with three servers numbers and retries its requests. Source: dissertation §6.3.</summary>
public sealed class SessionAttemptTests
{
    private static readonly LogIndex _id = new(7);
    private static readonly ErrorReply _noLeader = new(ServerErrorKind.NoLeader, "");

    private readonly SessionCalls _session = new(static () => 3, Duration.Seconds(30), Duration.Seconds(60), window: 2);

    public SessionAttemptTests() => Try(_session.Open(default), new SessionReply(_id));

    [Fact]
    public void Numbers_follow_the_calls_within_the_window()
    {
        SessionCall[] calls = [Command(), Command(), Command(), Command(), Command()];
        Assert.Equal([false, false, true, true, true], calls.Select(call => call.IsWaiting));
        Try(calls[0], _noLeader);
        Assert.Equal([new(_id, 1, 1), new(_id, 2, 1), new(_id, 1, 1)], ((int[])[0, 1, 0]).Select(NumberOf));

        Assert.Empty(_session.End(calls[1]).Concat(_session.End(calls[2])));
        Assert.Equal(calls[3..], _session.End(calls[0]));
        Assert.Equal(new(_id, 4, 3), NumberOf(4));

        Assert.Empty(_session.End(calls[3]).Concat(_session.End(calls[4])));
        Assert.Equal(new KeepSessionRequest(_id) { OldestOpen = 5 }, _session.Attempt(_session.Renew(default), default));

        SessionNumber NumberOf(int call) => ((ProposeRequest)_session.Attempt(calls[call], default)).Session!.Value;
    }

    [Fact]
    public void A_request_is_retried_until_it_times_out()
    {
        SessionCall call = Command();
        foreach ((int attempt, int pause) in ((int[])[20, 40, 80, 160, 320, 640, 1_000, 1_000]).Index())
        {
            Assert.Equal(
                (null, attempt % 3, Duration.Milliseconds(pause)), (Try(call, _noLeader, 59), call.Server, call.Backoff));
        }

        Assert.Same(_noLeader, Try(call, _noLeader, 60));
        Assert.Equal(
            (Duration.Seconds(60), null), (_session.QueueTimeout, new SessionCalls(() => 1, default, default).QueueTimeout));
    }

    [Fact]
    public void Calls_fail_over_to_the_next_server_together()
    {
        SessionCall slow = Command(), quick = Command();
        _session.Attempt(slow, default);
        Try(quick, _noLeader);
        Try(quick, _noLeader);
        _session.HandleReply(slow, _noLeader, default);
        _session.Attempt(slow, default);
        Assert.Equal(2, slow.Server);
    }

    [Theory]
    [InlineData(ServerErrorKind.SessionGone, ReasonCode.None, 1, true)]
    [InlineData(ServerErrorKind.Refused, ReasonCode.CommandSkipped, 1, true)]
    [InlineData(ServerErrorKind.Refused, ReasonCode.CommandRefused, 1, false)]
    [InlineData(ServerErrorKind.Refused, ReasonCode.NotPermitted, 3, false)]
    public void An_unknown_outcome_is_not_forgotten(ServerErrorKind kind, ReasonCode reason, int attempts, bool coversAll)
    {
        ErrorReply error = new(kind, "") { Reason = reason };
        SessionCall certain = Command(), doubtful = Command();
        Assert.Null(Try(doubtful, new ErrorReply(ServerErrorKind.OutcomeUnknown, "")));
        AssertEachIfAny(Enumerable.Range(1, attempts - 1), _ => Assert.Null(Try(certain, error) ?? Try(doubtful, error)));

        Assert.Same(error, Try(certain, error));
        Assert.Equal(coversAll ? kind : ServerErrorKind.OutcomeUnknown, Assert.IsType<ErrorReply>(Try(doubtful, error)).Kind);
    }

    [Fact]
    public void Closing_asks_each_server_once()
    {
        SessionCall call = _session.Close(default);
        Assert.Equal(
            [(null, 1), (null, 2), (_noLeader, 0)], Enumerable.Range(0, 3).Select(_ => (Try(call, _noLeader), call.Server)));
    }

    [Fact]
    public void A_renewal_counts_from_the_last_request()
    {
        SessionCall call = Command();
        _session.Attempt(call, At(4));
        _session.HandleReply(call, new DoneReply(), At(9));
        Try(Command(), _noLeader, 60);
        Assert.Equal(At(14), _session.RenewAt);
    }

    private static MonoTime At(int seconds) => new(Duration.Seconds(seconds).Nanos);

    private SessionCall Command() => _session.Propose(default, default);

    private ServerReply? Try(SessionCall call, ServerReply reply, int seconds = 0)
    {
        _session.Attempt(call, At(seconds));
        return _session.HandleReply(call, reply, At(seconds));
    }
}
