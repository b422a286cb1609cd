using System.Buffers;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the thread that runs a state machine.</summary>
public sealed class ApplyStageTests
{
    // A snapshot is read while commands are applied, so that a state machine that is never idle still gets snapshots.
    [Fact]
    public async Task A_state_is_read_while_commands_are_applied()
    {
        using BusyMachine machine = new();
        Inbox inbox = new(new MonotonicClock(TimeProvider.System), 10);
        ApplyStage stage = new("s1", machine, inbox, _ => { });
        stage.Submit(new SnapshotJob(new(1, SnapshotOpKind.Capture)));
        stage.Submit(new EntriesJob(new AppliedEntry[] { new(new(2), new(1), default, default, new byte[] { 1 }) }, new(2)));
        await machine.HasBegun.Task.DefaultTimeout();

        stage.Submit(new SnapshotJob(new(1, SnapshotOpKind.Read, Buffer: new byte[10])));
        await machine.HasRead.Task.DefaultTimeout();

        machine.MayEnd.Set();
        stage.Stop();
        await stage.Ended.DefaultTimeout();
    }

    // The results of a batch arrive together, so they show neither progress within it nor the entry that hangs.
    [Fact]
    public async Task The_activity_is_the_entry_of_a_batch_that_is_being_applied()
    {
        using BusyMachine machine = new();
        ApplyStage stage = StartWithState(machine);
        AppliedEntry quick = new(new(2), new(1), default, default, default);
        AppliedEntry[] batch = [quick, quick with { Index = new(3), Payload = new byte[1] }, quick with { Index = new(4) }];
        stage.Submit(new EntriesJob(batch, new(4)));
        await machine.HasBegun.Task.DefaultTimeout();

        ApplyActivity activity = stage.Activity;
        machine.MayEnd.Set();
        stage.Stop();
        await stage.Ended.DefaultTimeout();

        Assert.Equal((new ApplyActivity(new(3), IsLoading: false), default(ApplyActivity)), (activity, stage.Activity));
    }

    [Fact]
    public async Task Commands_do_not_wait_for_a_slow_read()
    {
        using BusyMachine machine = new() { ReadsSlowly = true };
        ApplyStage stage = StartWithState(machine);
        stage.Submit(new SnapshotJob(new(1, SnapshotOpKind.CaptureCopy)));
        await machine.HasCaptured.Task.DefaultTimeout();
        stage.Submit(new SnapshotJob(new(1, SnapshotOpKind.Read, Buffer: new byte[10])));
        await machine.HasRead.Task.DefaultTimeout();

        stage.Submit(new SnapshotJob(new(2, SnapshotOpKind.Capture)));
        stage.Submit(new SnapshotJob(new(2, SnapshotOpKind.Release)));
        stage.Submit(new EntriesJob(new AppliedEntry[] { new(new(2), new(1), default, default, new byte[] { 1 }) }, new(2)));
        await machine.HasBegun.Task.DefaultTimeout();

        machine.MayEnd.Set();
        stage.Stop();
        await stage.Ended.DefaultTimeout();
    }

    // A typed state is checked in its first read, which takes seconds, and the client of a backup may give up meanwhile.
    [Fact]
    public async Task Commands_do_not_wait_for_the_release_of_an_export_that_is_being_read()
    {
        using BusyMachine machine = new() { ReadsSlowly = true };
        ApplyStage stage = StartWithState(machine);
        stage.Submit(new SnapshotJob(new(1, SnapshotOpKind.CaptureCopy)));
        await machine.HasCaptured.Task.DefaultTimeout();
        stage.Submit(new SnapshotJob(new(1, SnapshotOpKind.Read, Buffer: new byte[10])));
        await machine.HasRead.Task.DefaultTimeout();

        stage.Submit(new SnapshotJob(new(1, SnapshotOpKind.Release)));
        stage.Submit(new EntriesJob(new AppliedEntry[] { new(new(2), new(1), default, default, new byte[] { 1 }) }, new(2)));
        await machine.HasBegun.Task.DefaultTimeout();

        Assert.False(machine.ReleasingThread.Task.IsCompleted);
        machine.MayEnd.Set();
        Assert.Equal("apply s1", await machine.ReleasingThread.Task.DefaultTimeout());
        stage.Stop();
        await stage.Ended.DefaultTimeout();
    }

    // The stage reads the initial state before the first entry.
    private static ApplyStage StartWithState(BusyMachine machine)
    {
        ApplyStage stage = new("s1", machine, new(new MonotonicClock(TimeProvider.System), 10), _ => { });
        stage.Submit(new EntriesJob(new AppliedEntry[] { new(new(1), new(1), default, default, default) }, new(1)));
        return stage;
    }

    private sealed class BusyMachine : IStateMachine, ISnapshotSource
    {
        private bool _hasState;

        public TaskCompletionSource HasBegun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource HasRead { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource HasCaptured { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<string?> ReleasingThread { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ManualResetEventSlim MayEnd { get; } = new();

        public bool ReadsSlowly { get; init; }

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            _hasState = true;
            if (entry.Payload.IsEmpty)
            {
                return;
            }

            HasBegun.SetResult();
            MayEnd.Wait();
        }

        public ISnapshotSource? Capture()
        {
            if (ReadsSlowly && !_hasState)
            {
                return null;
            }

            HasCaptured.TrySetResult();
            return this;
        }

        public int Read(Span<byte> buffer)
        {
            HasRead.TrySetResult();
            if (ReadsSlowly)
            {
                MayEnd.Wait();
            }

            return 0;
        }

        public void Dispose() => ReleasingThread.TrySetResult(Thread.CurrentThread.Name);
    }
}
