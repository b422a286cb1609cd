using FsCheck;
using FsCheck.Fluent;
using Xunit.Abstractions;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>
/// Tests random schedules of everything that a script can do. The checkers of the world check every step, and in the
/// end the world must work again. A failing schedule is shrunk and printed as C# code that repeats it.
/// </summary>
public sealed class ScheduleTests(ITestOutputHelper output)
{
    private const int Count = 100;

    private static readonly Gen<Step> Steps =
        from verb in Gen.Frequency(
            (10, Gen.Constant(Verb.Run)),
            (6, Gen.Constant(Verb.Propose)),
            (4, Gen.Constant(Verb.Restart)),
            (3, Gen.Constant(Verb.Crash)),
            (4, Gen.Elements(Verb.Partition, Verb.Block, Verb.Heal, Verb.Pause, Verb.Weather)),
            (3, Gen.Elements(Verb.Wipe, Verb.Configure, Verb.Remove)))
        from a in Gen.Choose(0, 999)
        from b in Gen.Choose(0, 999)
        select new Step(verb, a, b);

    private static readonly Gen<Schedule> Schedules =
        from seed in Gen.Choose(0, int.MaxValue)
        from servers in Gen.Elements(1, 2, 3, 3, 4, 5, 5)
        from count in Gen.Choose(20, 120)
        from steps in Steps.ListOf(count)
        select new Schedule((ulong)seed, servers, [.. Formed, .. steps]);

    // Lets the cluster form before the faults start, because little would happen otherwise.
    private static IReadOnlyList<Step> Formed => [new(Verb.Run, 999, 0), new(Verb.Run, 999, 0)];

    // No sequence of actions breaks a promise, and the cluster always recovers (dissertation §3.2, §3.6).
    [Fact]
    public void No_schedule_causes_a_violation()
    {
        List<SimulationResult> results = [];
        Prop.ForAll(Arb.From(Schedules, Shrink), schedule => results.Add(schedule.Play()))
            .Check(Property.Config.WithMaxTest(Count));

        output.WriteLine($"{results.Sum(result => result.Elections)} elections, "
            + $"{results.Sum(result => result.Acknowledged)} of {results.Sum(result => result.Requests)} acknowledged");
        Assert.Equal(Count, results.Count);
        Assert.True(results.Sum(result => result.Elections) > 2 * Count, "hardly an election was held");
        foreach (FaultKind kind in (ReadOnlySpan<FaultKind>)
            [FaultKind.Crash, FaultKind.Partition, FaultKind.OneWay, FaultKind.Pause, FaultKind.Wipe, FaultKind.Remove])
        {
            long fired = results.Sum(result => result.Faults[kind]);
            Assert.True(fired > Count / 5, $"{FaultCounts.NameOf(kind)}: {fired} times in {Count} schedules show little");
        }
    }

    // A defect is found and reduced to a short schedule, and the message shows how to reproduce it. This proves
    // that the test can fail.
    [Fact]
    public void A_defect_is_found_shrunk_and_reported_with_a_replay_command()
    {
        // Every second machine counts the third command wrong. A few steps are enough to show this, but most schedules have more.
        int made = 0;
        SimOptions options = new() { StateMachine = () => new ForgetfulMachine(made++ % 2 == 0) };
        Exception failure = Assert.ThrowsAny<Exception>(() => Prop
            .ForAll(Arb.From(Schedules, Shrink), schedule => schedule.Play(options))
            .Check(Property.Config.WithMaxTest(Count)));
        output.WriteLine(failure.Message);
        Assert.Contains("state-machine-safety", failure.ToString(), StringComparison.Ordinal);
        Assert.Contains("new Schedule(", failure.ToString(), StringComparison.Ordinal);
        Assert.Contains(Schedule.Replay, failure.ToString(), StringComparison.Ordinal);
    }

    // Removes smaller and smaller pieces. The meaning of the remaining steps does not change.
    private static IEnumerable<Schedule> Shrink(Schedule schedule)
    {
        int count = schedule.Steps.Count;
        for (int size = count / 2; size > 0; size /= 2)
        {
            for (int from = 0; from + size <= count; from += size)
            {
                IEnumerable<Step> steps = schedule.Steps.Take(from).Concat(schedule.Steps.Skip(from + size));
                yield return schedule with { Steps = [.. steps] };
            }
        }
    }
}
