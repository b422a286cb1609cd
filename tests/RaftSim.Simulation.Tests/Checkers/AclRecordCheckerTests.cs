using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Tests.Worlds;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the checkers of ACL records and tokens with forged replies, after one of two tokens was deleted.</summary>
public sealed class AclRecordCheckerTests
{
    private readonly SimWorld _world = new(seed: 1);
    private readonly AclRecordChecker _records;
    private readonly TokenAuthChecker _tokens;
    private readonly int _leader;
    private readonly RecordsReply _before;
    private readonly RecordsReply _after;

    public AclRecordCheckerTests()
    {
        _records = _world.Checkers.Find<AclRecordChecker>()!;
        _tokens = _world.Checkers.Find<TokenAuthChecker>()!;
        _leader = _world.AwaitLeader();
        _world.Ask<WriteRecordsReply>(_leader, new WriteRecordsRequest([Put("acl/a"), Put("acl/b")]));
        _before = _world.Ask<RecordsReply>(_leader, new GetRecordsRequest("acl/"));
        _world.Ask<WriteRecordsReply>(_leader, new WriteRecordsRequest([new("acl/a", null)]));
        _after = _world.Ask<RecordsReply>(_leader, new GetRecordsRequest("acl/"));
    }

    [Fact]
    public void A_deleted_token_in_a_reply_is_detected()
    {
        GetRecordsRequest changes = new("acl/") { Known = _before.Index, OnlyChanges = true };
        Answer(changes, new RecordsReply(_after.Index, []) { Deleted = ["acl/a"] });
        Caught(_records, () => Answer(new GetRecordsRequest("acl/"), _before));
        Caught(_records, () => Answer(new GetRecordsRequest("acl/", Stale: true), _before));
        Caught(_records, () => Answer(new GetRecordsRequest("acl/"), _before with { Index = _after.Index }));
        Caught(_records, () => Answer(changes with { }, new RecordsReply(_after.Index, []) { Deleted = [] }));
        Caught(_records, () => Answer(changes with { }, new RecordsReply(_after.Index, null)));
    }

    [Fact]
    public void A_missing_token_and_a_needless_list_are_detected()
    {
        GetRecordsRequest changes = new("acl/") { Known = _before.Index, OnlyChanges = true };
        Caught(_records, () => Answer(new GetRecordsRequest("acl/"), _after with { Records = [] }));
        Caught(_records, () => Answer(changes, new RecordsReply(_after.Index, []) { Deleted = ["acl/a", "acl/b"] }));
        Caught(_records, () => Answer(new GetRecordsRequest("acl/") { Known = _after.Index }, _after));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_wrong_outcome_of_a_conditional_write_is_detected(bool isFirst)
    {
        WriteRecordsRequest write = new([Put("acl/c") with { Cas = 0 }]);
        WriteRecordsRequest forged = write with { };
        _records.Requested(_leader, forged);
        if (!isFirst)
        {
            Assert.True(_world.Ask<WriteRecordsReply>(_leader, write with { }).Applied);
        }

        // The true answer is lost.
        int follower = _world.Next(_leader);
        _world.Network.Rule = (_, to, _) => to == follower ? Verdict.Drop : Verdict.Keep;
        LogIndex index = _world.Committed.Next;
        _world.Request(follower, write);
        _world.Await(() => _world.Committed == index, "the commit");

        Caught(_records, () => _records.Replied(new(_leader, forged, new WriteRecordsReply(!isFirst, index))));
    }

    [Fact]
    public void A_refused_write_in_the_log_is_detected()
    {
        WriteRecordsRequest write = new([Put("acl/c")]);
        _world.Ask<WriteRecordsReply>(_leader, write);
        Caught(_records, () => _records.Replied(new(_leader, write, new ErrorReply(ServerErrorKind.Refused, "no"))));
    }

    // The ACL records of a server are compared with the log, even if no caller reads them.
    [Fact]
    public void A_server_with_other_ACL_records_is_detected()
    {
        _world.Node(_leader).State.AclRecords.Restore(_before.Records!, _after.Index);
        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(_world.RequireLogs);
        Assert.Equal("record-history", failure.Result?.Violation?.Checker);
    }

    // A follower that lags may allow a read by its own copy. It may allow a change only if its leader has not answered.
    [Fact]
    public void A_change_that_is_allowed_by_an_old_copy_is_detected()
    {
        AclRecordCache<RawAclRecordView> old = CopyOf(_before);
        TokenCheck check = new(_leader, _after.Index, _before.Index);
        _tokens.CheckDecision(check, old, isAllowedRead: true);
        _tokens.CheckDecision(check with { HasFailed = true }, old, isAllowedRead: false);
        Assert.Equal(
            "token-checks",
                Assert.Throws<ViolationException>(() => _tokens.CheckDecision(check, old, isAllowedRead: false)).Checker);
        Caught(_tokens, () => _tokens.CheckDecision(check, CopyOf(_before with { Index = _after.Index }), isAllowedRead: true));
        Caught(_tokens, () => _tokens.CheckDecision(check, old with { IsComplete = false }, isAllowedRead: false));
    }

    [Fact]
    public void A_copy_that_is_older_than_the_log_at_the_start_is_detected()
    {
        _world.Kill(_leader);
        _world.Restart(_leader);
        TokenCheck check = TokenCheck.Begin(_world.Parts, _leader);
        _world.Await(() => _world.At(_leader).IsObserved, "the start");
        _tokens.CheckDecision(check, CopyOf(_after), isAllowedRead: true);
        Caught(_tokens, () => _tokens.CheckDecision(check, CopyOf(_before), isAllowedRead: true));
    }

    [Fact]
    public void A_copy_ignores_a_late_reply() =>
        Assert.Equal(["acl/b"], CopyOf(_after).With(_before, isStale: true).View.Records.Keys);

    private static RecordWrite Put(string name) => new(name, "value"u8.ToArray());

    private static AclRecordCache<RawAclRecordView> CopyOf(RecordsReply reply) =>
        new AclRecordCache<RawAclRecordView>("acl/", RawAclRecordView.None).With(reply, isStale: false);

    private void Answer(ServerRequest request, ServerReply reply)
    {
        _records.Requested(_leader, request);
        _records.Replied(new(_leader, request, reply));
    }
}
