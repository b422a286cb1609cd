using FsCheck;
using FsCheck.Fluent;

namespace RaftSim.Testing;

/// <summary>Generates fault schedules for FsCheck, and shrinks those that fail.</summary>
public sealed class FaultScheduleGenerator
{
    private const int ClientsMax = 5;
    private const int OperationsMax = 48;

    // Shorter than an election timeout, longer than one, and long enough for autopilot to prune a server.
    private static readonly Gen<int> _milliseconds = Gen.Elements(50, 100, 200, 200, 700, 1_500);

    private bool _hasExplicitKinds;

    /// <summary>The number of servers at the start. Default: 3, and sometimes 5.</summary>
    public Gen<int> Servers { get; set; } = Gen.Elements(3, 3, 5);

    /// <summary>The largest number of steps; a schedule has at least half as many. Positive; default 20.</summary>
    public int StepsMax { get; set; } = 20;

    /// <summary>Commands for the state machine, or for the client code. Default: <see langword="null"/>, for none.</summary>
    public Gen<byte[]>? Commands { get; set; }

    /// <summary>Queries for the state machine, or for the client code. Default: <see langword="null"/>, for none.</summary>
    public Gen<byte[]>? Queries { get; set; }

    /// <summary>
    /// The relative frequency of each kind of step. A kind with the weight 0 does not occur. Nor do the kinds that include it,
    /// unless their weights are changed or <see cref="Only"/> names them: power and disk faults include a crash,
    /// <see cref="FaultStep.Replace"/> also a leave and a join, <see cref="FaultStep.HealMajority"/> a partition, and
    /// <see cref="FaultStep.PauseCluster"/> a pause and healing.
    /// </summary>
    public IDictionary<FaultStepKind, int> Weights { get; } =
        Enum.GetValues<FaultStepKind>().ToDictionary(static kind => kind, DefaultWeightOf);

    /// <summary>Steps that only this repository's tests have, with their weights.</summary>
    internal IList<(int Weight, Gen<FaultStep> Steps)> CustomSteps { get; } = [];

    /// <summary>Whether a schedule can send a command.</summary>
    internal bool HasCommands =>
        Commands is not null && (IsAllowed(FaultStepKind.Command) || (IsAllowed(FaultStepKind.Clients) && !HasShares));

    // The weights of commands and queries also give their shares among the operations of clients, unless Only omits both.
    private bool HasShares => !_hasExplicitKinds || IsAllowed(FaultStepKind.Command) || IsAllowed(FaultStepKind.Query);

    /// <summary>Sets the weights of all other kinds of step to 0.</summary>
    public FaultScheduleGenerator Only(params FaultStepKind[] kinds)
    {
        foreach (FaultStepKind other in Weights.Keys.Except(kinds).ToArray())
        {
            Weights[other] = 0;
        }

        _hasExplicitKinds = true;
        return this;
    }

    /// <summary>
    /// Returns the generator with its shrinker. Throws <see cref="InvalidOperationException"/> for invalid settings.
    /// </summary>
    public Arbitrary<FaultSchedule> ToArbitrary() => Arb.From(ToGenerator(new()), ScheduleShrinker.CandidatesOf);

    /// <summary>Returns the generator for the kinds of step that can apply in a test.</summary>
    internal Gen<FaultSchedule> ToGenerator(ScheduleScope scope)
    {
        if (Validate(scope) is { } error)
        {
            throw new InvalidOperationException(error);
        }

        return
            from servers in Servers
            from seed in Gen.Choose(1, 999_999)
            from count in Gen.Choose((StepsMax + 1) / 2, StepsMax)
            from steps in AnyStep(servers, scope).ArrayOf(count)
            from prefix in SchedulePrefixes.For(servers, scope, Clients(servers, scope))
            from last in LastStep(servers, scope)
            select new FaultSchedule(servers, (ulong)seed, EndWith(last, StartWith(prefix, steps)));
    }

    private static int DefaultWeightOf(FaultStepKind kind) => kind switch
    {
        FaultStepKind.Clients => 12,
        FaultStepKind.Command or FaultStepKind.Upgrade or FaultStepKind.DelayJob => 6,
        FaultStepKind.Wait => 5,
        FaultStepKind.Query or FaultStepKind.Restart or FaultStepKind.Heal => 3,
        FaultStepKind.Crash or FaultStepKind.Pause or FaultStepKind.Partition => 2,
        _ => 1,
    };

    private static Gen<FaultStep> HealMajority(int servers) =>
        Gen.Shuffle(Enumerable.Range(0, servers + 1).ToArray()).Select(FaultStep.HealMajority);

    private static Gen<int> AnyServer(int servers) =>
        Gen.Frequency((1, Gen.Constant(FaultStep.Leader)), (2, Gen.Choose(0, servers)));

    private static FaultStepKind[] FaultsIn(FaultStepKind kind) => kind switch
    {
        FaultStepKind.CrashDuringWrite or FaultStepKind.PowerLoss or FaultStepKind.FailDisk or FaultStepKind.FillDisk =>
            [FaultStepKind.Crash],
        FaultStepKind.Replace => [FaultStepKind.Crash, FaultStepKind.Leave, FaultStepKind.Join],
        FaultStepKind.HealMajority => [FaultStepKind.Partition],
        FaultStepKind.PauseCluster => [FaultStepKind.Pause, FaultStepKind.Heal],
        _ => [],
    };

    private static Gen<FaultStep> LastStep(int servers, ScheduleScope scope) =>
        scope.Settles ? AnyServer(servers).Select(FaultStep.Crash) : HealMajority(servers);

    private FaultStep[] StartWith(FaultStep[] prefix, FaultStep[] steps)
    {
        bool fits = prefix.Length <= steps.Length && Array.TrueForAll(prefix, step => IsAllowed(step.Kind));
        return fits ? [.. prefix, .. steps[prefix.Length..]] : steps;
    }

    private FaultStep[] EndWith(FaultStep last, FaultStep[] steps) =>
        IsAllowed(last.Kind) && StepsMax > 1 ? [.. steps.Take(StepsMax - 1), last] : steps;

    private bool IsAllowed(FaultStepKind kind)
    {
        bool hasWeight = Weights.TryGetValue(kind, out int weight) && weight > 0;
        bool isChosenByUser = _hasExplicitKinds || weight != DefaultWeightOf(kind);
        return hasWeight && (isChosenByUser || FaultsIn(kind).All(IsAllowed));
    }

    private string? Validate(ScheduleScope scope)
    {
        foreach ((FaultStepKind kind, int weight) in Weights)
        {
            if (weight < 0)
            {
                return $"{nameof(Weights)}[{kind}] {weight}: must not be negative";
            }
        }

        if (WeightedSteps(1, scope).Count == 0)
        {
            return $"{nameof(Weights)}: must allow a step; commands and queries also need their generators";
        }

        return StepsMax < 1 ? $"{nameof(StepsMax)} {StepsMax}: must be positive" : null;
    }

    private List<(int Weight, Gen<FaultStep> Steps)> WeightedSteps(int servers, ScheduleScope scope)
    {
        List<(int Weight, Gen<FaultStep> Steps)> weighted = [];
        foreach (FaultStepKind kind in Weights.Keys.Where(scope.CanApply).Where(IsAllowed).Order())
        {
            if (StepsOf(kind, servers, scope) is { } steps)
            {
                weighted.Add((Weights[kind], steps));
            }
        }

        weighted.AddRange(CustomSteps.Where(static custom => custom.Weight > 0));
        return weighted;
    }

    private Gen<FaultStep> AnyStep(int servers, ScheduleScope scope)
    {
        List<(int Weight, Gen<FaultStep> Steps)> weighted = WeightedSteps(servers, scope);
        if (scope.IsRealTime && IsAllowed(FaultStepKind.SlowSync))
        {
            // The longest sync outlasts the steps of a schedule, so the disk hangs until it is healed.
            Gen<FaultStep> hung = AnyServer(servers).Select(static one => FaultStep.SlowSync(one, FaultStep.SyncMillisecondsMax));
            weighted.Add((Weights[FaultStepKind.SlowSync], hung));
        }

        return Gen.Frequency(weighted);
    }

    private Gen<FaultStep>? Clients(int servers, ScheduleScope scope)
    {
        FaultStepKind[] kinds = [FaultStepKind.Command, FaultStepKind.Query];
        List<(int Weight, Gen<FaultStep> Steps)> operations = [];
        foreach (FaultStepKind kind in kinds.Where(one => !HasShares || IsAllowed(one)))
        {
            if (StepsOf(kind, servers, scope) is { } requests)
            {
                operations.Add((HasShares ? Weights[kind] : DefaultWeightOf(kind), requests));
            }
        }

        return operations.Count == 0 ? null :
            from clients in Gen.Choose(2, ClientsMax)
            from count in Gen.Choose(OperationsMax / 4, OperationsMax)
            from steps in Gen.Frequency(operations).ArrayOf(count).ArrayOf(clients)
            select FaultStep.Clients(steps);
    }

    // Faults of the cluster seldom hit a command between its commit and its response. Only client code can react to that.
    private Gen<FaultStep>? WithFaults(Gen<FaultStep>? commands, ScheduleScope scope)
    {
        if (commands is null || !scope.HasClientCode || !IsAllowed(FaultStepKind.Loss))
        {
            return commands;
        }

        return
            from command in commands
            from perMille in Gen.Choose(0, 999)
            from skip in Gen.Elements(0, 0, 0, 1)
            from milliseconds in Gen.Elements(50, 250, 1_200, 3_200)
            select perMille switch
            {
                < 60 => command.LoseResponse(skip),
                < 90 => command.DelayResponse(milliseconds, skip),
                < 130 => command.DelayRequest(milliseconds / 4, skip),
                < 132 when !scope.IsRealTime => command.DelayResponse(31_000),
                _ => command,
            };
    }

    private Gen<FaultStep>? StepsOf(FaultStepKind kind, int servers, ScheduleScope scope)
    {
        // One extra server number, so that steps can also target a server that has joined.
        Gen<int> numbered = Gen.Choose(0, servers);
        Gen<int> any = AnyServer(servers);
        return kind switch
        {
            FaultStepKind.Wait => _milliseconds.Select(FaultStep.Wait),
            FaultStepKind.Command => WithFaults(Requests(Commands, isQuery: false), scope),
            FaultStepKind.Query => Requests(Queries, isQuery: true),
            FaultStepKind.Clients => Clients(servers, scope),
            FaultStepKind.DelayJob => Gen.Elements(30, 60, 150).Select(FaultStep.DelayJob),
            FaultStepKind.CrashDuringWrite => any.Select(FaultStep.CrashDuringWrite),
            FaultStepKind.PowerLoss => Gen.Constant(FaultStep.PowerLoss()),
            FaultStepKind.FailDisk => any.Select(FaultStep.FailDisk),
            FaultStepKind.FillDisk => any.Select(FaultStep.FillDisk),
            FaultStepKind.ClockJump => any.Zip(Gen.Elements(-3_600_000, -2_000, 2_000, 3_600_000), FaultStep.ClockJump),
            FaultStepKind.Upgrade => any.Select(FaultStep.Upgrade),
            FaultStepKind.Crash => any.Select(FaultStep.Crash),
            FaultStepKind.Restart => any.Select(FaultStep.Restart),
            FaultStepKind.Pause => any.Zip(_milliseconds, FaultStep.Pause),
            FaultStepKind.PauseCluster => Gen.Elements(700, 1_500).Select(FaultStep.PauseCluster),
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
                from bytes in SchedulePrefixes.CutBytes
                select FaultStep.CutStream(sender, receiver, bytes),
            FaultStepKind.RefuseConnections => any.Zip(numbered, FaultStep.RefuseConnections),
            FaultStepKind.ResetConnections => Gen.Constant(FaultStep.ResetConnections()),
            FaultStepKind.SlowSync => any.Zip(Gen.Elements(20, 100, 500), FaultStep.SlowSync),
            FaultStepKind.Heal => Gen.Constant(FaultStep.Heal()),
            FaultStepKind.HealMajority => HealMajority(servers),
            FaultStepKind.Replace => any.Select(FaultStep.Replace),
            FaultStepKind.Join => Gen.Constant(FaultStep.Join()),
            FaultStepKind.Leave => any.Select(FaultStep.Leave),
            FaultStepKind.TransferLeadership => numbered.Select(FaultStep.TransferLeadership),
            _ => Gen.Elements(true, true, false).Zip(Gen.Choose(0, servers), FaultStep.Autopilot),
        };

        Gen<FaultStep>? Requests(Gen<byte[]>? payloads, bool isQuery) =>
            payloads?.Zip(any, (payload, server) => FaultStep.ForRequest(payload, isQuery, scope.Codec).Via(server));
    }
}
