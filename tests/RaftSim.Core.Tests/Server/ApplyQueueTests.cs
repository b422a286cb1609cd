using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests what the server's loop passes to the apply stage after a command has failed.</summary>
public sealed class ApplyQueueTests : IApplyStage
{
    private static readonly AppliedEntry[] _entries = [Entry(2), Entry(3)];

    private readonly List<ApplyJob> _passed = [];
    private readonly SkipTracker _skips;
    private readonly ApplyQueue _queue;

    public ApplyQueueTests()
    {
        PartsRig rig = new(nonVoters: []);
        SkipState state = new("");
        _skips = new(rig.Self, state, new(rig.Self, rig));
        _queue = new(state, _skips, this);
        _queue.Submit(new EntriesJob(_entries, new(3)));
        _queue.Release();
        _passed.Clear();
        _queue.BeginRebuild(new(SkipOf(_entries[0]), new(1), "", ""));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Work_goes_on_only_after_the_rebuild_and_the_agreement(bool isRebuiltFirst)
    {
        Action[] steps = [_queue.EndRebuild, () => _skips.Agree(SkipOf(_entries[0]))];
        _queue.Submit(new QueryJob(1, new(default)));

        steps[isRebuiltFirst ? 0 : 1]();
        _queue.Release();
        Assert.Empty(_passed);
        steps[isRebuiltFirst ? 1 : 0]();
        _queue.Release();

        Assert.Collection(_passed, static job => Assert.IsType<ResumeJob>(job), static job => Assert.IsType<QueryJob>(job));
    }

    // A new server may get both commands before either skip, and have a build that completes the second one.
    [Fact]
    public void A_held_command_gets_the_skip_that_a_peer_reports()
    {
        Skip[] reported = Array.ConvertAll(_entries, SkipOf);

        _skips.AddPeerSkips(reported);
        _queue.EndRebuild();
        _queue.Release();

        Assert.Equal(reported, Assert.IsType<ResumeJob>(Assert.Single(_passed)).Skips);
    }

    void IApplyStage.Submit(ApplyJob job) => _passed.Add(job);

    private static AppliedEntry Entry(ulong index) => new(new(index), new(1), default, default, new byte[1]);

    private static Skip SkipOf(AppliedEntry entry) => Skip.Of(entry, wakeAt: null) with { Cause = nameof(FormatException) };
}
