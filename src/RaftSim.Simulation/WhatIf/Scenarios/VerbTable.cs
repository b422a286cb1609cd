using static RaftSim.Simulation.Scenarios.VerbTraits;

namespace RaftSim.Simulation.Scenarios;

/// <summary>
/// The verbs of the scenario language, with their syntax and traits. <see cref="ScenarioVerb"/> rejects a verb without a row, so
/// a new verb must declare its traits here.
/// </summary>
internal static class VerbTable
{
    private static readonly Row[] _rows =
    [
        new("crash", "WHO... [LOSS]", Instant | Outage | LeavesDown),
        new("kill", "WHO...", Instant | Outage | LeavesDown),
        new("stop", "WHO...", Instant | Outage | LeavesDown | GracefulStop),
        new("restart", "WHO...", Instant | StartsServers | Repair),
        new("wipe", "WHO...", Outage | StartsServers | DataLoss),
        new("isolate", "WHO...", Instant | Outage),
        new("pause", "WHO... TIME", Outage | Slowdown),
        new("partition", "WHO... [| WHO...]", Instant | Outage),
        new("block", "FROM TO", None),
        new("heal", "", Instant | Repair),
        new("slow-disk", "WHO TIMES", RaftSimOnly | Slowdown),
        new("full-disk", "WHO", RaftSimOnly | Outage),
        new("free-disk", "WHO", RaftSimOnly | Repair),
        new("stall-disk", "WHO TIME", RaftSimOnly | Outage | Slowdown),
        new("fail-sync", "WHO", RaftSimOnly),
        new("rot", "WHO", RaftSimOnly | DataLoss),
        new("slow-link", "FROM TO TIMES", RaftSimOnly | Slowdown),
        new("limit-link", "FROM TO BYTES|none", RaftSimOnly | Slowdown),
        new("stall-bulk", "FROM TO", RaftSimOnly | Slowdown),
        new("free-bulk", "FROM TO", RaftSimOnly | Repair),
        new("cut-link", "ONE OTHER", None),
        new("mend-link", "ONE OTHER", Repair),
        new("flap-link", "ONE OTHER EVERY TIME", None),
        new("reset-link", "ONE OTHER", RaftSimOnly),
        new("readdress", "WHO...", RaftSimOnly | Outage),
        new("swap-addresses", "ONE OTHER", RaftSimOnly),
        new("update-peers", "WHO", RaftSimOnly),
        new("copy-disk", "WHO [in-place]", RaftSimOnly | DataLoss),
        new("end-copies", "", RaftSimOnly),
        new("transfer", "WHO TO", Instant),
        new("remove", "WHO GONE", Instant),
        new("propose", "WHO TEXT", None),
        new("autopilot", "[WHO] SETTING=VALUE...", Repair),
        new("add", "N [version V] [zone ZONE]", Instant | StartsServers | AddsServers),
        new("upgrade", "WHO... VERSION [TIME]", Outage | GracefulStop | StartsServers | ChangesVersion),
        new("delay", "WHO... [| WHO...] TIME", Slowdown),
        new("remove-dead", "", Repair),
        new("expect", "CONDITION [within TIME]", Expectation | Instant),
    ];

    private static readonly string[] _names = [.. _rows.Select(static row => row.Name)];

    /// <summary>Every verb, in the order in which error messages list them.</summary>
    public static ReadOnlySpan<string> Names => _names;

    /// <summary>Returns the traits of a verb; none for any other word.</summary>
    public static VerbTraits TraitsOf(string verb) => Find(verb)?.Traits ?? None;

    /// <summary>Returns a verb with the syntax of its arguments; null for any other word.</summary>
    public static string? UsageOf(string verb) => Find(verb) is { } row ? $"{row.Name} {row.Arguments}".TrimEnd() : null;

    private static Row? Find(string verb) => Array.Find(_rows, row => string.Equals(row.Name, verb, StringComparison.Ordinal));

    private sealed record Row(string Name, string Arguments, VerbTraits Traits);
}
