using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests how the executor holds work behind a failed command, and what it reports.</summary>
public sealed class ApplyExecutorTests : IApplyHost
{
    private readonly ByteMachine _machine = new();
    private readonly StateMachineRunner _runner;
    private readonly ApplyExecutor _executor;
    private readonly List<string> _reports = [];
    private readonly List<Skip> _skips = [];
    private ulong[] _failing = [];

    public ApplyExecutorTests()
    {
        _runner = new(new(_machine));
        _executor = new(_runner, this);
    }

    [Fact]
    public void Work_behind_a_failed_command_waits_for_its_skip_and_is_reported_once()
    {
        _failing = [2];
        _executor.Execute(Batch(1, 2, 3));
        _executor.Execute(new QueryJob(7, new(default)));
        _executor.Execute(new SnapshotJob(new(8, SnapshotOpKind.Capture)));
        _executor.Execute(Batch(4));
        Rebuild(1);
        Assert.Equal(["applied 1: Applied", "failed 2", "replayed"], _reports);

        _executor.Execute(new ResumeJob([.. _skips]));

        Assert.Equal(["applied 3: Skipped Applied", "query 7", "Capture 8", "applied 4: Applied"], _reports[3..]);
        Assert.Equal([1, 3, 4], _machine.State);
    }

    [Fact]
    public void A_second_failed_command_holds_the_rest_again()
    {
        _failing = [1, 3];
        _executor.Execute(Batch(1, 2, 3));
        _executor.Execute(new QueryJob(7, new(default)));
        Rebuild();
        _executor.Execute(new ResumeJob([.. _skips]));
        _executor.Execute(Batch(4));
        Rebuild(1, 2);
        Assert.Equal(["applied 0: ", "failed 1", "replayed", "applied 2: Skipped Applied", "failed 3", "replayed"], _reports);

        _executor.Execute(new ResumeJob([.. _skips]));

        Assert.Equal(["applied 3: Skipped", "query 7", "applied 4: Applied"], _reports[6..]);
        Assert.Equal([2, 4], _machine.State);
    }

    // The server queues several parts at once. A state that they built on the wrong one would be sampled and recorded.
    [Fact]
    public void No_part_of_a_replay_runs_after_one_has_failed()
    {
        _failing = [2];
        _executor.Execute(Batch(1, 2));

        _machine.FailsIn = "commit";
        _executor.Execute(new ReplayJob(default, RestoresInitialState: true, IsLast: false));
        _machine.FailsIn = null;
        _executor.Execute(new ReplayJob(Batch(1).Entries, RestoresInitialState: false, IsLast: true));

        Assert.Equal(Enumerable.Repeat("replayed the state machine failed: out of ink", 2), _reports[2..]);
        Assert.Equal([1], _machine.State);
        Assert.True(_runner.Machine.Checksums.IsPaused);
    }

    [Fact]
    public void A_command_that_cannot_be_undone_stops_the_server_with_the_reason()
    {
        _machine.TakesSnapshots = false;
        _failing = [1];

        InvariantException stop = Assert.Throws<InvariantException>(() => _executor.Execute(Batch(1)));

        Assert.Contains("automatically, because ByteMachine does not support", stop.Message, StringComparison.Ordinal);
        Assert.Empty(_reports);
    }

    void IApplyHost.BeginJob(ApplyJob job) { }

    void IApplyHost.BeginEntry(in AppliedEntry entry) => _machine.FailsIn = _failing.Contains(entry.Index.Value) ? "apply" : null;

    void IApplyHost.EndEntry(in AppliedEntry entry, in ApplyResult result) => _machine.FailsIn = null;

    void IApplyHost.FailEntry(in AppliedEntry entry, Exception cause, bool isUndone) => _machine.FailsIn = null;

    void IApplyHost.CarryOut(in SnapshotOp op) => _reports.Add($"{_runner.CarryOut(op)!.Kind} {op.Number}");

    void IApplyHost.FinishConcurrently(QueryJob query, Func<QueryResult> finish) => Assert.Fail("no query is concurrent");

    void IApplyHost.ReportQueried(QueryJob query, QueryResult result) => _reports.Add($"query {query.Number}");

    void IApplyHost.ReportApplied(LogIndex through, ApplyResult[] results) =>
        _reports.Add($"applied {through}: {string.Join(' ', results.Select(static result => result.Outcome))}");

    void IApplyHost.ReportFailed(ApplyFailure failure)
    {
        _skips.Add(failure.Skip);
        _reports.Add($"failed {failure.Skip.Index}");
    }

    void IApplyHost.ReportReplayed(string error) => _reports.Add($"replayed {error}".TrimEnd());

    void IApplyHost.ReportChecksums(ChecksumReport report) => Assert.Fail("nothing polls");

    private static EntriesJob Batch(params byte[] indexes) => new(
        Array.ConvertAll(indexes, static index => new AppliedEntry(new(index), new(1), default, default, new[] { index })),
        new(indexes.LastOrDefault()));

    private void Rebuild(params byte[] indexes) => _executor.Execute(
        new ReplayJob(Skip.Tag(Batch(indexes).Entries, [.. _skips]), RestoresInitialState: true, IsLast: true));
}
