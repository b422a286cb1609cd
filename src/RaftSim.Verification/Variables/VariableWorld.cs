using System.Collections.Immutable;
using System.Globalization;
using RaftSim.Simulation;
using RaftSim.Variables;

namespace RaftSim.Verification.Variables;

/// <summary>Runs the variable store in a simulated cluster: <c>simulate --variables</c>.</summary>
internal static class VariableWorld
{
    /// <summary>The command-line option, with a leading space.</summary>
    public const string Option = " --variables";

    /// <summary>The variables that clients lock.</summary>
    public static ImmutableArray<string> LockPaths { get; } = ["locks/a", "locks/b", "locks/c", "locks/d/1", "locks/d/2"];

    private static ImmutableArray<string> Paths { get; } = ["app", "app/a", "app/b", "app/b/1", "other", .. LockPaths];

    /// <summary>Replaces the state machine and the workload.</summary>
    public static SimOptions Adjust(SimOptions options) => options with
    {
        StateMachine = static () => new VariableStore(),
        Workload = Workload.Of(MakeCommand, MakeQuery) with { Caller = static () => new LockClients() },
    };

    /// <summary>Picks a random element.</summary>
    /// <typeparam name="T">The type of the values.</typeparam>
    public static T Pick<T>(this Prng random, IReadOnlyList<T> values) => values[(int)random.Below((ulong)values.Count)];

    // These clients are stateless and use no locks. Occasionally one sends an invalid path.
    private static byte[] MakeCommand(Prng random)
    {
        string path = random.Chance(1, 50) ? "no path" : random.Pick(Paths);
        SortedDictionary<string, string> items =
            new(StringComparer.Ordinal) { ["n"] = random.Below(1_000).ToString(CultureInfo.InvariantCulture) };
        ulong? cas = random.Pick<ulong?>([null, null, 0, random.Below(100)]);
        return VariableJson.Serializer.ToBytes<VariableCommand>(
            random.Chance(1, 4) ? new DeleteVariable(path, cas) : new SetVariable(path, items, cas));
    }

    private static byte[] MakeQuery(Prng random) => VariableJson.Serializer.ToBytes<VariableQuery>(random.Chance(2, 3)
        ? new ReadVariable(random.Pick(Paths))
        : new ListVariables(random.Pick(["", "app", "app/b", "locks/"]), random.Pick(Paths), 1 + (int)random.Below(8)));
}
