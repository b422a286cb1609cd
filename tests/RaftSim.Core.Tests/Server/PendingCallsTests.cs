using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests when the requests of callers go to their server. Source: docs/internals/ARCHITECTURE.md, Threads.</summary>
public sealed class PendingCallsTests
{
    // A command waits for earlier commands, a query for any caller, and both for a busy pool. A watch does not count as load.
    [Theory]
    [InlineData("", false, true, "Inline Inline Inline")]
    [InlineData("w", false, true, "Inline Inline Inline")]
    [InlineData("", true, true, "Batched Deferred Inline")]
    [InlineData("c", false, true, "Batched Deferred Posted")]
    [InlineData("qw", false, true, "Posted Deferred Posted")]
    [InlineData("c", true, false, "Posted Posted Posted")]
    public void A_request_waits_only_for_a_reason(string open, bool isPoolBusy, bool mayGather, string routes) => Assert.Equal(
        routes, string.Join(' ', "cqo".Select(kind => With(open, isPoolBusy).RouteOf(RequestOf(kind), mayGather))));

    [Theory]
    [InlineData("", 0, false)]
    [InlineData("cq", 1, true)]
    [InlineData("cc", 1, false)]
    [InlineData("ccccc", 2, false)]
    [InlineData("ccccc", 3, true)]
    public void A_batch_leaves_on_time(string open, int held, bool isDue) => Assert.Equal(isDue, With(open).IsBatchDue(held));

    [Fact]
    public void An_answered_caller_is_gone()
    {
        PendingCalls<string> calls = With("cwq");
        Assert.Equal(("w", "c", null), (calls.Remove(1), calls.Remove(0), calls.Remove(0)));
        Assert.Equal(CallRoute.Posted, calls.RouteOf(RequestOf('c'), mayBatch: true));
    }

    [Fact]
    public void A_stop_answers_every_caller()
    {
        PendingCalls<string> calls = With("cqw");
        Assert.Equal(
            [("c", ServerErrorKind.OutcomeUnknown), ("q", ServerErrorKind.Refused), ("w", ServerErrorKind.Refused)],
            calls.RemoveAll("stopped").Select(one => (one.Caller, one.Reply.Kind)).Order());
        Assert.Equal(CallRoute.Inline, calls.RouteOf(RequestOf('c'), mayBatch: true));
    }

    [Fact]
    public void One_request_of_the_largest_size_fits_and_starves_no_small_one()
    {
        PendingCalls<string> calls = With("");
        ProposeRequest largest = new(new byte[Limits.CommandBytesMax]);
        Assert.Null(calls.RejectionReason(largest));

        calls.Add(1, largest, "largest");
        Assert.Equal(ServerErrorKind.Busy, calls.RejectionReason(new QueryRequest(new byte[5_000]))?.Kind);
        Assert.Null(calls.RejectionReason(RequestOf('c')));

        calls.Remove(1);
        Assert.Null(calls.RejectionReason(largest));
    }

    [Fact]
    public void Empty_requests_use_up_their_budget_but_watches_do_not()
    {
        Assert.Null(With(new('w', 200)).RejectionReason(RequestOf('c')));

        PendingCalls<string> calls = With(new('c', 200));
        Assert.Equal(ServerErrorKind.Busy, calls.RejectionReason(RequestOf('q'))?.Kind);
        Assert.Null(calls.RejectionReason(RequestOf('w')));
    }

    private static ServerRequest RequestOf(char kind) => kind switch
    {
        'c' => new ProposeRequest(default),
        'q' => new QueryRequest(default),
        'w' => new WatchRequest(default),
        _ => new GetAgentRequest(),
    };

    private static PendingCalls<string> With(string open, bool isPoolBusy = false)
    {
        PendingCalls<string> calls = new(fullBatchSize: 3, () => isPoolBusy, bytesMax: 100_000);
        open.Index().ToList().ForEach(call => calls.Add((ulong)call.Index, RequestOf(call.Item), $"{call.Item}"));
        return calls;
    }
}
