using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;
using RaftSim.DotNext;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>
/// Tests servers with DotNext under schedules that change the membership. No acknowledged write may be lost, reads must be
/// linearizable, no term may have two leaders, and the configuration must converge on DotNext's members.
/// </summary>
[Counted(Arbitrary = [typeof(MembershipSteps)])]
[Collection(Exclusive.Name)]
public sealed class MembershipScheduleTests
{
    // The search ends at the first failure.
    private const int SchedulesMax = 400;

    [Property(StartSize = 4, EndSize = 10, Parallelism = 6, Replay = "1,7", QuietOnSuccess = true)]
    public async Task No_schedule_of_membership_changes_breaks_a_guarantee(byte size, FaultStep[] steps) =>
        Assert.Null(await FaultyCluster.RunAsync(new(2 + (size % 3)) { ChangesMembership = true }, steps));

    [Theory]
    [InlineData(FaultStepKind.Join)]
    [InlineData(FaultStepKind.Leave)]
    [InlineData(FaultStepKind.Remove)]
    [InlineData(FaultStepKind.Demote)]
    [Extended]
    public async Task A_change_survives_every_interruption(FaultStepKind kind)
    {
        string?[] verdicts = await Task.WhenAll(
            from servers in (int[])[2, 4]
            from interruption in Enum.GetValues<Interruption>()
            select FaultyCluster.RunAsync(
                new(servers) { ChangesMembership = true }, [new(kind, 1, 1, 5) { Interruption = interruption }]));
        Assert.All(verdicts, Assert.Null);
    }

    // With this planted bug, a non-voter applies entries that the next leader lacks.
    [Fact]
    [Extended]
    public async Task Schedules_find_a_leader_that_sends_uncommitted_entries_to_a_non_voter()
    {
        FaultyCluster.Setup setup = new(4) { ChangesMembership = true, Disabled = LogGuards.CommittedOnly };
        foreach (FaultStep[] steps in MembershipSteps.Any().Generator.ArrayOf(4).Sample(SchedulesMax, new Rnd(1, 7), 4))
        {
            if (await FaultyCluster.RunAsync(setup, [new(FaultStepKind.Demote, 3, 1, 5), .. steps]) is not null)
            {
                return;
            }
        }

        Assert.Fail($"{SchedulesMax} schedules found nothing");
    }

    // The arguments of an attribute are constants, so the number of schedules is set here.
    [AttributeUsage(AttributeTargets.Class)]
    private sealed class CountedAttribute : PropertiesAttribute
    {
        public CountedAttribute() => MaxTest = Repeats.Of(quick: 8, full: 300);
    }
}
