using System.Buffers;
using RaftSim.Cli.Commands;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Variables;
using RaftSim.Verification.Variables;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>Tests variables in the simulator, and the checker of their locks.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class SimulatedLockTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Extended]
    public void Locks_survive_all_faults()
    {
        SortedSet<string> reached = new(StringComparer.Ordinal);
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(1, 200)))
        {
            SimulationResult result = SimWorld.Swarm(seed, VariableWorld.Adjust).Run(Duration.Seconds(60));
            result.RequireSuccess();
            reached.UnionWith(result.Sometimes);
        }

        Assert.Equal(["a lock expired", "a lock was released"], reached);
    }

    // Each rule fails for a bug that all replicas share, so that no other checker can find it. Without one, none fails.
    [Theory]
    [InlineData("none", null)]
    [InlineData("steals", LockChecker.MutualExclusion)]
    [InlineData("no delay", LockChecker.LockDelay)]
    [InlineData("writes", LockChecker.LockedWrites)]
    [InlineData("writes and refuses", LockChecker.LockedWrites)]
    [InlineData("erases", LockChecker.LostWrites)]
    [InlineData("no cas", LockChecker.LostWrites)]
    [InlineData("never wakes", LockChecker.LockLiveness)]
    public void A_planted_bug_is_found(string bug, string? checker)
    {
        SimOptions options = VariableWorld.Adjust(new SimOptions()) with { StateMachine = () => new Buggy(bug) };
        Workload workload = options.Workload! with { Gap = Duration.Milliseconds(100) };
        Assert.Equal(checker, Enumerable.Range(1, checker is null ? 1 : 10)
            .Select(seed => new SimWorld((ulong)seed, 1, options).WithWorkload(workload).Run(Duration.Seconds(40)))
            .Select(result => result.Violation?.Checker)
            .FirstOrDefault(found => found is not null));
    }

    [Fact]
    public void A_caller_that_throws_is_named()
    {
        SimOptions options = new() { Workload = Workload.Of(_ => new byte[8]) with { Caller = () => new Throwing() } };
        Violation? violation = new SimWorld(1, 1, options).Run(Duration.Seconds(2)).Violation;
        Assert.Equal("workload", violation?.Checker);
        Assert.StartsWith("the client threw System.FormatException", violation!.Explanation, StringComparison.Ordinal);
    }

    // The replay of a failure, its shrunk scenario and its fresh process all keep variables. A bridge needs three servers,
    // so the run fails.
    [Fact]
    public async Task Replays_keep_the_option()
    {
        string[] world = ["--seed", "7", "--servers", "1", "--duration", "1s", "--faults", "bridge", "--variables"];
        (string text, _) = await InProcess.EndAsync(1, _directory.Path, null, ["simulate", .. world, "--shrink", "left"]);
        string file = Path.Combine("left", "seed-7.scenario");
        Assert.Contains($" simulate {string.Join(' ', world)}\n", text, StringComparison.Ordinal);
        string quoted = OperatingSystem.IsWindows() ? $"\"{file}\"" : file;
        Assert.Contains($" simulate --scenario {quoted} --variables\n", text, StringComparison.Ordinal);

        await InProcess.EndAsync(1, _directory.Path, null, "simulate", "--scenario", file, "--variables", "--trace", "again");
        string trace = await File.ReadAllTextAsync(Path.Combine(_directory.Path, "again"));
        Assert.Contains("acquire", trace, StringComparison.Ordinal);
        Assert.Equal(await File.ReadAllTextAsync(Path.Combine(_directory.Path, "left", "seed-7.trace")), trace);

        SimulationRequest request = new(7, 7, 1, Duration.Seconds(1), FaultPlan.None, null, null) { HasVariables = true };
        Assert.EndsWith(" --variables", request.CommandFor(7), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Results_of_other_worlds_are_not_merged()
    {
        string[] worlds = ["simulate", "--servers", "1", "--duration", "1s", "--faults", "none"];
        await InProcess.EndAsync(0, _directory.Path, null, [.. worlds, "--seeds", "1..1", "--results", "a"]);
        await InProcess.EndAsync(0, _directory.Path, null, [.. worlds, "--seeds", "2..2", "--results", "b", "--variables"]);
        Assert.Contains(
            " --variables, but the others with ",
            await InProcess.FailAsync(_directory.Path, null, "simulate", "merge", "a", "b"),
            StringComparison.Ordinal);
    }

    private sealed class Throwing : ISimCaller
    {
        public void Act(SimWorld world, int server, Prng random) => throw new FormatException();
    }

    // Changes the commands on their way to the real state machine.
    private sealed class Buggy(string bug) : IStateMachine
    {
        private readonly IStateMachine _store = new VariableStore();

        public TimeSpan? WakeAt => bug is "never wakes" ? null : _store.WakeAt;

        private static RaftSerializer Json => VariableJson.Serializer;

        public void ValidateCommand(ReadOnlyMemory<byte> command) => _store.ValidateCommand(command);

        public void Wake(in AppliedEntry entry) => _store.Wake(entry);

        public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => _store.Query(query, result);

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            VariableCommand command = Json.Read<VariableCommand>(entry.Payload);
            ArrayBufferWriter<byte> found = new();
            _store.Query(Json.ToBytes<VariableQuery>(new ReadVariable(command.Path)), found);
            string? holder = Json.Read<FoundVariables>(found.WrittenMemory).Variables.SingleOrDefault()?.Lock?.Terms.Id;
            VariableCommand? hidden = (bug, command, holder) switch
            {
                (_, _, null) => null,
                ("steals", AcquireLock, _) => new ReleaseLock(command.Path, holder),
                ("writes and refuses", SetVariable { LockId: null } set, _) => set with { LockId = holder },
                _ => null,
            };
            if (hidden is not null)
            {
                _store.Apply(entry with { Payload = Json.ToBytes(hidden) }, found);
            }

            command = (bug, command) switch
            {
                ("no delay", AcquireLock acquire) => acquire with { Terms = acquire.Terms with { Delay = Duration.Zero } },
                ("erases", AcquireLock { Items: null } acquire) => acquire with { Items = Variable.NoItems },
                ("no cas", AcquireLock acquire) => acquire with { Cas = null },
                ("writes", SetVariable { LockId: null } set) => set with { LockId = holder },
                _ => command,
            };
            _store.Apply(entry with { Payload = Json.ToBytes(command) }, result);
        }
    }
}
