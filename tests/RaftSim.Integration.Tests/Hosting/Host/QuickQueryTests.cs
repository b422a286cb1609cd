using System.Buffers;
using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests which thread runs a query, for state machines with and without quick queries.</summary>
public sealed class QuickQueryTests : IDisposable
{
    private const byte Blocks = 1;
    private const byte Throws = 2;

    private readonly FakeTimeProvider _time = new();
    private readonly CountingMachine _machine = new();
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ApplyStage _stage;

    // As in a server, the stage's thread is woken only on request.
    public QuickQueryTests() =>
        _stage = new("s1", _machine, new(new MonotonicClock(TimeProvider.System), 10), _ => _failed.SetResult())
        {
            OnPosted = static () => { },
            Observer = _machine,
            Time = _time,
        };

    public void Dispose()
    {
        _stage.Stop();
        _machine.MayEnd.Dispose();
    }

    [Fact]
    public async Task A_quick_query_runs_on_the_calling_thread_and_counts_as_the_state_machine()
    {
        bool isStateMachineThread = false;
        _machine.OnQuery = () => isStateMachineThread = _stage.IsStateMachineThread;

        await BorrowAsync();

        Assert.True(isStateMachineThread);
        Assert.False(_stage.IsStateMachineThread);
    }

    [Fact]
    public async Task Any_other_query_is_left_to_the_apply_thread()
    {
        await BorrowAsync();
        _machine.HasQuickQueries = false;
        Task<(string? Thread, int Applied)> query = Ask();

        Assert.False(_stage.TryRunQuickQueries());
        _stage.Wake(isAwaited: true);

        Assert.Equal(("apply s1", 0), await query.DefaultTimeout());
    }

    [Fact]
    public async Task A_quick_query_overtakes_neither_a_queued_command_nor_one_in_progress()
    {
        await BorrowAsync();
        Submit(Blocks);
        Task<(string? Thread, int Applied)> query = Ask();

        Assert.False(_stage.TryRunQuickQueries());
        _stage.Wake(isAwaited: true);
        await _machine.HasBegun.Task.DefaultTimeout();
        Assert.False(_stage.TryRunQuickQueries());
        _machine.MayEnd.Set();

        Assert.Equal(("apply s1", 1), await query.DefaultTimeout());
    }

    [Fact]
    public async Task After_a_time_slice_the_apply_thread_takes_over()
    {
        await BorrowAsync();
        _machine.OnQuery = () => _time.Advance(TimeSpan.FromMilliseconds(1));
        Task<(string? Thread, int Applied)> first = Ask(), second = Ask();

        Assert.True(_stage.TryRunQuickQueries());

        Assert.NotEqual("apply s1", (await first).Thread);
        Assert.Equal("apply s1", (await second.DefaultTimeout()).Thread);
    }

    // The calling thread may be the one that sends heartbeats.
    [Fact]
    public async Task The_calling_thread_does_not_wait_for_a_test_that_reads_the_state()
    {
        await BorrowAsync();
        _ = Ask();
        TaskCompletionSource isHeld = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<bool> reader = TestBed.OnThreadAsync(() =>
        {
            lock (_machine.Gate)
            {
                isHeld.SetResult();
                return _machine.MayEnd.Wait(Wait.Timeout * 2);
            }
        });
        await isHeld.Task.DefaultTimeout();

        Assert.False(await TestBed.OnThreadAsync(_stage.TryRunQuickQueries).DefaultTimeout());
        _machine.MayEnd.Set();
        await reader.DefaultTimeout();
    }

    [Fact]
    public async Task No_query_sees_the_state_that_a_failed_command_has_left()
    {
        await BorrowAsync();
        Submit(Throws);
        _stage.Wake(isAwaited: true);
        await _failed.Task.DefaultTimeout();
        await _stage.Ended.DefaultTimeout();
        Task query = Ask();

        Assert.False(_stage.TryRunQuickQueries());
        Assert.False(query.IsCompleted);
    }

    // Returns once the apply thread waits, with an empty queue. Until then, it takes the queries itself.
    private Task BorrowAsync() => Wait.UntilAsync(() =>
    {
        Task<(string? Thread, int Applied)> query = Ask();
        return _stage.TryRunQuickQueries() && query is { IsCompleted: true, Result.Thread: not "apply s1" };
    });

    private Task<(string? Thread, int Applied)> Ask()
    {
        TaskCompletionSource<(string?, int)> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _machine.Answers.Enqueue(answer);
        _stage.Submit(new QueryJob(1, new(ReadOnlyMemory<byte>.Empty)));
        return answer.Task;
    }

    private void Submit(byte command) =>
        _stage.Submit(new EntriesJob(new AppliedEntry[] { new(new(1), new(1), default, default, new[] { command }) }, new(1)));

    private sealed class CountingMachine : IStateMachine, IApplyObserver
    {
        private int _applied;

        public bool HasQuickQueries { get; set; } = true;

        public Action? OnQuery { get; set; }

        public ConcurrentQueue<TaskCompletionSource<(string?, int)>> Answers { get; } = new();

        public TaskCompletionSource HasBegun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ManualResetEventSlim MayEnd { get; } = new();

        public Lock Gate { get; } = new();

        public void Applied(in AppliedEntry entry, in ApplyResult result) { }

        public void Failed(in AppliedEntry entry, Exception cause) { }

        public void Restored(LogIndex through) { }

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            if (entry.Payload.Span is [Throws])
            {
                throw new InvalidOperationException("half done");
            }

            HasBegun.SetResult();
            MayEnd.Wait();
            _applied++;
        }

        public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result)
        {
            OnQuery?.Invoke();
            Answers.TryDequeue(out TaskCompletionSource<(string?, int)>? answer);
            answer!.SetResult((Thread.CurrentThread.Name, _applied));
        }
    }
}
