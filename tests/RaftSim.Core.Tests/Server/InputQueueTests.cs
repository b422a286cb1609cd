using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests the order and the time limits of inputs that wait for a round.</summary>
public sealed class InputQueueTests
{
    private static readonly ProposeRequest _command = new(default);

    private readonly InputQueue _inputs = new();

    [Fact]
    public void Requests_keep_their_order()
    {
        Assert.Equal((true, false, false), (_inputs.Hold(1, _command), _inputs.Hold(2, _command), _inputs.IsRoundDue));
        _inputs.Post(ServerInput.Applied(new(9), []));
        _inputs.Post(ServerInput.Requested(3, _command));
        _inputs.Hold(4, _command);
        _inputs.Defer(ServerInput.Requested(5, _command));
        _inputs.Hold(6, _command);
        _inputs.Post(ServerInput.StopRequested());

        Assert.Equal([9UL, 1, 2, 3, 4, 5, 6, 0], _inputs.Take().ToArray().Select(input => input.Number));
        Assert.Equal((0, 0, true), (_inputs.Count, _inputs.HeldCount, _inputs.Defer(default)));
    }

    [Fact]
    public void A_held_request_leaves_at_its_limit()
    {
        _inputs.Hold(1, _command);
        _inputs.LimitHold(new(10), new(5));

        Assert.Equal((new MonoTime(15), false), (_inputs.Expire(new(14)), _inputs.IsRoundDue));
        Assert.Equal((MonoTime.Never, true), (_inputs.Expire(new(15)), _inputs.IsRoundDue));
    }

    [Fact]
    public void Deferred_inputs_leave_at_the_first_limit()
    {
        Assert.Equal((true, true), (_inputs.Defer(default), _inputs.LimitDeferral(new(10), new(5))));
        Assert.Equal((false, false), (_inputs.Defer(default), _inputs.LimitDeferral(new(14), new(5))));

        Assert.Equal((new MonoTime(15), false), (_inputs.Expire(new(14)), _inputs.IsRoundDue));
        Assert.Equal((MonoTime.Never, true), (_inputs.Expire(new(15)), _inputs.IsRoundDue));
        Assert.True(_inputs.LimitDeferral(new(15), new(5)));
    }

    [Fact]
    public void A_round_owns_its_inputs()
    {
        _inputs.Post(ServerInput.Requested(1, _command));
        ReadOnlySpan<ServerInput> round = _inputs.Take();
        _inputs.Post(ServerInput.Requested(2, _command));
        Assert.Equal(1UL, round[0].Number);

        _inputs.Forget();

        Assert.Equal((null, 2UL), (round[0].Body, _inputs.Take()[0].Number));
    }
}
