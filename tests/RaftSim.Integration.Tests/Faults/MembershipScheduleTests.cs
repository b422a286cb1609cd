using FsCheck.Fluent;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>
/// Tests DotNext nodes under schedules that change the membership. No acknowledged write may be lost, reads must be linearizable,
/// no term may have two leaders, and the configuration must converge on DotNext's members.
/// </summary>
[TestGroup(TestGroup.Bursty)]
public sealed class MembershipScheduleTests
{
    private static readonly DotNextSetup _setup = new() { ChangesMembership = true };

    [Fact]
    [Slow]
    public Task No_schedule_of_membership_changes_breaks_a_guarantee() =>
        _setup.ToTest(Changes(stepsMax: 8)).ToProperty().CheckAsync(Repeats.Of(quick: 8, full: 300));

    [Theory]
    [InlineData(MembershipChange.Join)]
    [LongData(MembershipChange.Leave)]
    [InlineData(MembershipChange.Remove)]
    [LongData(MembershipChange.Demote)]
    [Slow]
    public Task A_change_survives_every_interruption(MembershipChange change) => Task.WhenAll(
        from servers in (int[])[2, 4]
        from interruption in Enum.GetValues<Interruption>()
        select _setup.ToTest().RunAsync(new(servers, seed: 1, [MembershipSteps.Change(change, 1, 0, interruption)])));

    [Theory]
    [InlineData(MembershipChange.Leave, 1)]
    [InlineData(MembershipChange.Remove, 0)]
    public Task A_removal_through_a_paused_server_completes(MembershipChange change, int paused) => _setup.ToTest().RunAsync(
        new(2, seed: 1, [FaultStep.Pause(paused, 300), MembershipSteps.Change(change, 1, 0, Interruption.None)]));

    [Fact]
    public Task A_server_that_is_readmitted_before_its_removal_is_acknowledged_keeps_running() => _setup.ToTest().RunAsync(
        new(2, seed: 940370,
        [
            MembershipSteps.Change(MembershipChange.Remove, 0, 0, Interruption.CrashBeforeCommit),
            MembershipSteps.Change(MembershipChange.Remove, 0, 1, Interruption.IsolateAfterCommit),
            FaultStep.HealMajority(1, 0),
        ]));

    /// <summary>Returns schedules in which most steps change the membership.</summary>
    internal static FaultScheduleGenerator Changes(int stepsMax) => new()
    {
        Servers = Gen.Choose(2, 4),
        StepsMax = stepsMax,
        Weights =
        {
            [FaultStepKind.Join] = 4, [FaultStepKind.Leave] = 0, [FaultStepKind.Autopilot] = 0, [FaultStepKind.Replace] = 8,
        },
        CustomSteps =
        {
            (2, ReplicationSteps.AnyRefuse),
            (2, ReplicationSteps.AnyCrashAll),
            (40, from change in Gen.Elements(Enum.GetValues<MembershipChange>())
                 from server in Gen.Choose(0, 4)
                 from variant in Gen.Choose(0, 1)
                 from interruption in Gen.Elements(Enum.GetValues<Interruption>())
                 select MembershipSteps.Change(change, server, variant, interruption)),
        },
    };
}
