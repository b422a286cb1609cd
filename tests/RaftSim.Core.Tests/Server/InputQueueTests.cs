using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests the order and the time limits of inputs that wait for an iteration of the event loop.</summary>
public sealed class InputQueueTests
{
    private static readonly ProposeRequest _command = new(default);

    private readonly InputQueue _inputs = new();

    [Fact]
    public void Requests_keep_their_order()
    {
        Assert.Equal(
            (true, false, false), (_inputs.AddToBatch(1, _command), _inputs.AddToBatch(2, _command), _inputs.IsIterationDue));
        _inputs.Post(ServerInput.Applied(new(9), []));
        _inputs.Post(ServerInput.Requested(3, _command));
        _inputs.AddToBatch(4, _command);
        _inputs.Defer(ServerInput.Requested(5, _command));
        _inputs.AddToBatch(6, _command);
        _inputs.Post(ServerInput.StopRequested());

        Assert.Equal([9UL, 1, 2, 3, 4, 5, 6, 0], _inputs.Take().ToArray().Select(input => input.Id));
        Assert.Equal((0, 0, true), (_inputs.Count, _inputs.BatchedCount, _inputs.Defer(default)));
    }

    [Fact]
    public void A_held_request_leaves_at_its_limit()
    {
        _inputs.AddToBatch(1, _command);
        _inputs.SetBatchDeadline(new(10), new(5));

        Assert.Equal((new MonoTime(15), false), (_inputs.Expire(new(14)), _inputs.IsIterationDue));
        Assert.Equal((MonoTime.Never, true), (_inputs.Expire(new(15)), _inputs.IsIterationDue));
    }

    [Fact]
    public void Deferred_inputs_leave_at_the_first_limit()
    {
        Assert.Equal((true, true), (_inputs.Defer(default), _inputs.SetDeferralDeadline(new(10), new(5))));
        Assert.Equal((false, false), (_inputs.Defer(default), _inputs.SetDeferralDeadline(new(14), new(5))));

        Assert.Equal((new MonoTime(15), false), (_inputs.Expire(new(14)), _inputs.IsIterationDue));
        Assert.Equal((MonoTime.Never, true), (_inputs.Expire(new(15)), _inputs.IsIterationDue));
        Assert.True(_inputs.SetDeferralDeadline(new(15), new(5)));
    }

    [Fact]
    public void An_iteration_owns_its_inputs()
    {
        _inputs.Post(ServerInput.Requested(1, _command));
        ReadOnlySpan<ServerInput> round = _inputs.Take();
        _inputs.Post(ServerInput.Requested(2, _command));
        Assert.Equal(1UL, round[0].Id);

        _inputs.ClearTaken();

        Assert.Equal((null, 2UL), (round[0].Body.Value, _inputs.Take()[0].Id));
    }
}
