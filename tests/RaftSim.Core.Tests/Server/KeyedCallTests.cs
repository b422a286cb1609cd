using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests when a client retries a command with an idempotency key, and what it reports.</summary>
public sealed class KeyedCallTests
{
    private static readonly ErrorReply _unknown = new(ServerErrorKind.OutcomeUnknown, "lost");

    private readonly KeyedCall _call = new(default, Duration.Seconds(5));

    [Theory]
    [InlineData(ServerErrorKind.Busy)]
    [InlineData(ServerErrorKind.NoLeader)]
    [InlineData(ServerErrorKind.Refused)]
    public void No_effect_is_reported_only_for_a_first_attempt(ServerErrorKind kind)
    {
        ErrorReply error = new(kind, "the cause");
        Assert.Same(error, new KeyedCall(default, Duration.Seconds(5)).HandleReply(error));

        Assert.Null(_call.HandleReply(_unknown));
        Assert.Null(_call.HandleReply(error));

        Assert.Equal(ServerErrorKind.OutcomeUnknown, _call.OutcomeUnknown.Kind);
        Assert.EndsWith("the cause", _call.OutcomeUnknown.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void What_the_table_has_recorded_ends_the_retries()
    {
        ServerReply[] recorded =
        [
            new CommandReply(new(3), default), new ErrorReply(ServerErrorKind.KeyReused, ""),
            new ErrorReply(ServerErrorKind.AlreadyApplied, ""),
            new ErrorReply(ServerErrorKind.Refused, "") { Reason = ReasonCode.CommandSkipped },
        ];
        _call.HandleReply(_unknown);

        AssertEach(recorded, reply => Assert.Same(reply, _call.HandleReply(reply)));
    }

    [Fact]
    public void Retries_back_off_and_end_long_before_a_key_can_expire()
    {
        Duration[] backoffs =
            [.. Enumerable.Range(0, 8).Select(_ => _call.HandleReply(_unknown) is null ? _call.Backoff : default)];

        Assert.Equal([20, 40, 80, 160, 320, 640, 1_000, 1_000], backoffs.Select(static one => one.Nanos / 1_000_000));
        Assert.True(_call.MayRetry(default(MonoTime) + Duration.Seconds(4)));
        Assert.False(_call.MayRetry(default(MonoTime) + Duration.Seconds(5)));
        Assert.True(KeyedCall.RetryTimeout * 10 < new IdempotencyKey("a").Lifetime);
    }
}
