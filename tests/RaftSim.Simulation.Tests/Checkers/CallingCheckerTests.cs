using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the checkers of batches, shared reads and client sessions with forged histories.</summary>
public sealed class CallingCheckerTests
{
    private static readonly ErrorReply _unknown = new(ServerErrorKind.OutcomeUnknown, "unknown");
    private static readonly ErrorReply _noLeader = new(ServerErrorKind.NoLeader, "no leader");
    private static readonly LogIndex _session = new(7);

    // Goal: after a correct beginning, each mistake of a host is detected.
    [Theory]
    [InlineData("reordered", "request 1 was next")]
    [InlineData("mixed up", "request 1 was next")]
    [InlineData("stop first", "the request to stop")]
    [InlineData("late", "has waited for")]
    [InlineData("not released", "0 commands are under way")]
    [InlineData("full", "a batch is full at 3")]
    [InlineData("early", "in a batch of 2")]
    [InlineData("not held", "must be treated as Held")]
    [InlineData("wrong caller", "reached caller 1")]
    [InlineData("refused at stop", "as NoLeader")]
    [InlineData("forgotten at stop", "3 callers have no reply")]
    public void A_wrong_batch_is_detected(string mistake, string text)
    {
        Batches batches = new(server: 0, fullBatch: 3);
        SimRequest[] calls =
            [.. Enumerable.Range(0, 4).Select(id => new SimRequest((ulong)id, 0, 1, new ProposeRequest(default), default))];
        batches.Called(calls[0], CallRoute.Alone, mayGather: true, isPoolBusy: false, default);
        Receive(0, 0);
        Call(1);
        Call(2);
        batches.Returned(CallRoute.Held);
        batches.Rests();

        Caught("batches", text, mistake switch
        {
            "reordered" => () => Receive(2, 2),
            "mixed up" => () => Receive(1, 2),
            "stop first" => () => batches.Received(ServerInput.StopRequested(), default),
            "late" => () => batches.Received(ServerInput.Requested(1, calls[1].Request), At(2) + new Duration(1)),
            "not released" => (Action)(() => batches.Ended(calls[0], calls[0])) + batches.Rests,
            "full" => (Action)(() => Call(3)) + batches.Rests,
            "early" => () => Receive(1, 1),
            "not held" => () => batches.Called(calls[3], CallRoute.Posted, mayGather: true, isPoolBusy: false, default),
            "wrong caller" => () => batches.Ended(calls[0], calls[1]),
            "refused at stop" => () => batches.Stopped([(calls[0], _noLeader)]),
            _ => () => batches.Stopped([]),
        });

        void Call(int id) => batches.Called(calls[id], CallRoute.Held, mayGather: true, isPoolBusy: false, default);

        void Receive(ulong id, int body) => batches.Received(ServerInput.Requested(id, calls[body].Request), default);
    }

    // Goal: a lone command in an idle program must not wait.
    [Fact]
    public void A_lone_command_that_waits_is_detected()
    {
        Batches batches = new(server: 0, fullBatch: 3);
        batches.Called(new SimRequest(0, 0, 1, new ProposeRequest(default), default), CallRoute.Alone, true, false, default);

        Caught("batches", "it is alone", () => batches.Returned(CallRoute.Alone));
    }

    // Goal: with two callers that wait for a request, each mistake of sharing is detected.
    [Theory]
    [InlineData("stale", "sent before it came")]
    [InlineData("other server", "another server")]
    [InlineData("never sent", "still wait")]
    [InlineData("cancelled", "loses its request")]
    public void A_wrongly_shared_read_is_detected(string mistake, string text)
    {
        SharedReads reads = new(server: 0);
        reads.Joined(0);
        reads.Joined(0);

        Caught("shared-reads", text, mistake switch
        {
            "stale" => (Action)reads.Sent + (() => reads.Joined(0)),
            "other server" => () => reads.Joined(1),
            "never sent" => reads.Waited,
            _ => () => reads.Left(cancels: true),
        });
    }

    // Goal: after an attempt with an unknown outcome, each wrong end and each wrong repetition is detected.
    [Theory]
    [InlineData("too soon", "gives up")]
    [InlineData("too long", "goes on")]
    [InlineData("not applied", "an attempt with an unknown outcome")]
    [InlineData("same server", "asks number 0")]
    [InlineData("no pause", "pauses for 0s")]
    public void A_wrong_retry_is_detected(string mistake, string text)
    {
        SessionAttempts attempts = new(servers: 3, Duration.Seconds(1), default);
        ProposeRequest command = new(default);
        attempts.Sent(command, 0, isAlone: true, default);
        attempts.Answered(_unknown, null, default);

        Caught("session-calls", text, mistake switch
        {
            "too soon" => () => attempts.Answered(_noLeader, _unknown, At(999)),
            "too long" => () => attempts.Answered(_noLeader, null, At(1_000)),
            "not applied" => () => attempts.Answered(_noLeader, _noLeader, At(1_000)),
            "same server" => () => attempts.Sent(command, 0, isAlone: true, At(20)),
            _ => () => attempts.Sent(command, 1, isAlone: true, default),
        });
    }

    // Goal: with one command in progress and a second one called, each wrong number is detected, and so is a needless wait.
    [Theory]
    [InlineData(2, 0, 2, 1)]
    [InlineData(2, 1, 1, 1)]
    [InlineData(2, 1, 2, 2)]
    [InlineData(1, 1, 2, 1)]
    public void A_wrong_number_is_detected(int window, int call, ulong number, ulong oldest)
    {
        SessionNumbering numbering = new(window);
        SessionAttempts[] calls = [new(3, default, default), new(3, default, default)];
        Array.ForEach(calls, numbering.Called);
        numbering.Sent(calls[0], _session, new SessionNumber(_session, 1, 1));

        Assert.Equal(window > 1, Record.Exception(numbering.Rests) is ViolationException);
        Caught("session-calls", "sends", () => numbering.Sent(calls[call], _session, new(_session, number, oldest)));
    }

    // Goal: a session is renewed a third of its lifetime after the request of its last use, not after the reply.
    [Fact]
    public void A_late_renewal_is_detected()
    {
        SessionsLast lasts = new(Duration.Seconds(3), driftPpmMax: 0);
        lasts.Answered(new DoneReply(), At(100), At(200));
        lasts.Planned(At(1_100));

        Caught("sessions-last", "is renewed at", () => lasts.Planned(At(1_200)));
    }

    // Goal: a failed renewal justifies a pause only if it was due.
    [Fact]
    public void A_pause_after_an_early_renewal_is_detected()
    {
        SessionsLast lasts = new(Duration.Seconds(3), driftPpmMax: 0);
        lasts.RenewalFailed(At(999));
        Caught("sessions-last", "is renewed at", () => lasts.Planned(At(1_999)));

        lasts.RenewalFailed(At(1_000));
        lasts.Planned(At(2_000));
    }

    private static MonoTime At(long milliseconds) => new(Duration.Milliseconds(milliseconds).Nanos);

    private static void Caught(string checker, string text, Action mistake)
    {
        ViolationException violation = Assert.Throws<ViolationException>(mistake);
        Assert.Equal(checker, violation.Checker);
        Assert.Contains(text, violation.Message, StringComparison.Ordinal);
    }
}
