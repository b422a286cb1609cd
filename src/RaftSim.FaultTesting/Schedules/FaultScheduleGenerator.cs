using FsCheck;
using FsCheck.Fluent;

namespace RaftSim.Testing;

/// <summary>Generates fault schedules for FsCheck, and shrinks those that fail.</summary>
public sealed class FaultScheduleGenerator
{
    // Shorter than an election timeout, longer than one, and long enough for autopilot to prune a server.
    private static readonly Gen<int> _milliseconds = Gen.Elements(50, 100, 200, 200, 700, 1_500);

    // From inside the header of one message to after several messages.
    private static readonly Gen<int> _cutBytes = Gen.OneOf(Gen.Choose(0, 500), Gen.Choose(0, 5_000));

    /// <summary>The number of servers at the start. Default: 3, and sometimes 5.</summary>
    public Gen<int> Servers { get; set; } = Gen.Elements(3, 3, 5);

    /// <summary>The largest number of steps; a schedule has at least half as many. Positive; default 20.</summary>
    public int StepsMax { get; set; } = 20;

    /// <summary>Commands for the state machine. Default: <see langword="null"/>, for none.</summary>
    public Gen<byte[]>? Commands { get; set; }

    /// <summary>Queries for the state machine. Default: <see langword="null"/>, for none.</summary>
    public Gen<byte[]>? Queries { get; set; }

    /// <summary>The relative frequency of each kind of step. A kind with the weight 0 does not occur.</summary>
    public IDictionary<FaultStepKind, int> Weights { get; } = Enum.GetValues<FaultStepKind>().ToDictionary(
        static kind => kind,
        static kind => kind switch
        {
            FaultStepKind.Command => 12,
            FaultStepKind.Wait => 5,
            FaultStepKind.Query or FaultStepKind.Restart or FaultStepKind.Heal => 3,
            FaultStepKind.Crash or FaultStepKind.Partition => 2,
            _ => 1,
        });

    /// <summary>Steps that only this repository's tests have, with their weights.</summary>
    internal IList<(int Weight, Gen<FaultStep> Steps)> CustomSteps { get; } = [];

    /// <summary>Sets the weights of all other kinds of step to 0.</summary>
    public FaultScheduleGenerator Only(params FaultStepKind[] kinds)
    {
        foreach (FaultStepKind other in Weights.Keys.Except(kinds).ToArray())
        {
            Weights[other] = 0;
        }

        return this;
    }

    /// <summary>
    /// Returns the generator with its shrinker. Throws <see cref="InvalidOperationException"/> for invalid settings.
    /// </summary>
    public Arbitrary<FaultSchedule> ToArbitrary()
    {
        if (Validate() is { } error)
        {
            throw new InvalidOperationException(error);
        }

        Gen<FaultSchedule> schedules =
            from servers in Servers
            from seed in Gen.Choose(1, 999_999)
            from count in Gen.Choose((StepsMax + 1) / 2, StepsMax)
            from steps in Gen.Frequency(WeightedSteps(servers)).ArrayOf(count)
            from start in Gen.Frequency((3, Gen.Constant<FaultStep[]>([])), (1, MissedChanges(servers)))
            let fits = start.Length <= count && Array.TrueForAll(start, step => IsAllowed(step.Kind))
            select new FaultSchedule(servers, (ulong)seed, fits ? [.. start, .. steps[start.Length..]] : steps);
        return Arb.From(schedules, Shrink);
    }

    // A server misses two membership changes. Its first messages afterwards are cut off, and then it can reach only one other
    // server. Independent steps almost never come in this order.
    private static Gen<FaultStep[]> MissedChanges(int servers) =>
        from lagging in Gen.Choose(0, servers - 1)
        from other in Gen.Choose(0, servers - 1)
        from second in Gen.Elements(FaultStep.Join(), FaultStep.Leave(other))
        from bytes in _cutBytes
        select new[]
        {
            FaultStep.Partition(lagging), FaultStep.Join(), FaultStep.Wait(700), second, FaultStep.Wait(700),
            FaultStep.CutStream(FaultStep.Leader, lagging, bytes), FaultStep.Heal(), FaultStep.Partition(lagging, other),
            FaultStep.RefuseConnections(other, lagging), FaultStep.Wait(1_500),
        };

    // Removes half of the steps, then quarters, and so on. After that, it simplifies what remains.
    private static IEnumerable<FaultSchedule> Shrink(FaultSchedule schedule)
    {
        FaultStep[] steps = [.. schedule.Steps];
        for (int size = (steps.Length + 1) / 2; size > 0; size /= 2)
        {
            for (int start = 0; start < steps.Length; start += size)
            {
                yield return new(schedule.Servers, schedule.Seed, [.. steps[..start], .. steps.Skip(start + size)]);
            }
        }

        if (schedule.Servers > 3)
        {
            yield return new(3, schedule.Seed, steps);
        }

        foreach ((int at, FaultStep routed) in steps.Index().Where(static step => step.Item.ViaLeader is not null))
        {
            yield return new(schedule.Servers, schedule.Seed, [.. steps[..at], routed.ViaLeader!, .. steps[(at + 1)..]]);
        }
    }

    private bool IsAllowed(FaultStepKind kind) => Weights.TryGetValue(kind, out int weight) && weight > 0;

    private string? Validate()
    {
        if (Weights.FirstOrDefault(static weight => weight.Value < 0) is { Value: < 0 } negative)
        {
            return $"{nameof(Weights)}[{negative.Key}] {negative.Value}: must not be negative";
        }

        if (!WeightedSteps(1).Any())
        {
            return $"{nameof(Weights)}: must allow a step; commands and queries also need their generators";
        }

        return StepsMax < 1 ? $"{nameof(StepsMax)} {StepsMax}: must be positive" : null;
    }

    private IEnumerable<(int Weight, Gen<FaultStep> Steps)> WeightedSteps(int servers) =>
        from pair in Weights.OrderBy(static weight => weight.Key)
            .Select(weight => (Weight: weight.Value, Steps: StepsOf(weight.Key, servers)!)).Concat(CustomSteps)
        where pair is { Weight: > 0, Steps: not null }
        select pair;

    private Gen<FaultStep>? StepsOf(FaultStepKind kind, int servers)
    {
        // One number more, for a server that has joined.
        Gen<int> numbered = Gen.Choose(0, servers);
        Gen<int> any = Gen.Frequency((1, Gen.Constant(FaultStep.Leader)), (2, numbered));
        return kind switch
        {
            FaultStepKind.Wait => _milliseconds.Select(FaultStep.Wait),
            FaultStepKind.Command => Commands?.Zip(any, static (command, server) => FaultStep.Command(command).Via(server)),
            FaultStepKind.Query => Queries?.Zip(any, static (query, server) => FaultStep.Query(query).Via(server)),
            FaultStepKind.Crash => any.Select(FaultStep.Crash),
            FaultStepKind.Restart => any.Select(FaultStep.Restart),
            FaultStepKind.Pause => any.Zip(_milliseconds, FaultStep.Pause),
            FaultStepKind.Partition =>
                from size in Gen.Choose(1, Math.Max(1, servers / 2))
                from members in any.ArrayOf(size)
                select FaultStep.Partition([.. members.Distinct()]),
            FaultStepKind.Block => any.Zip(numbered, FaultStep.Block),
            FaultStepKind.Latency =>
                from one in any
                from other in numbered
                from milliseconds in Gen.Elements(10, 50, 130)
                select FaultStep.Latency(one, other, milliseconds),
            FaultStepKind.Loss => Gen.Elements(5, 20).Select(FaultStep.Loss),
            FaultStepKind.CutStream =>
                from sender in any
                from receiver in numbered
                from bytes in _cutBytes
                select FaultStep.CutStream(sender, receiver, bytes),
            FaultStepKind.RefuseConnections => any.Zip(numbered, FaultStep.RefuseConnections),
            FaultStepKind.ResetConnections => Gen.Constant(FaultStep.ResetConnections()),
            FaultStepKind.SlowSync => any.Zip(Gen.Elements(20, 100, 500), FaultStep.SlowSync),
            FaultStepKind.Heal => Gen.Constant(FaultStep.Heal()),
            FaultStepKind.Join => Gen.Constant(FaultStep.Join()),
            FaultStepKind.Leave => any.Select(FaultStep.Leave),
            FaultStepKind.TransferLeadership => numbered.Select(FaultStep.TransferLeadership),
            _ => Gen.Elements(true, true, false).Zip(Gen.Choose(0, servers), FaultStep.Autopilot),
        };
    }
}
