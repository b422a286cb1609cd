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
        new Row("crash", "WHO... [LOSS]", Instant | Outage | LeavesDown),
        new Row("kill", "WHO...", Instant | Outage | LeavesDown),
        new Row("stop", "WHO...", Instant | Outage | LeavesDown | GracefulStop),
        new Row("restart", "WHO...", Instant | StartsServers | Repair),
        new Row("wipe", "WHO...", Outage | StartsServers | DataLoss),
        new Row("isolate", "WHO...", Instant | Outage),
        new Row("pause", "WHO... TIME", Outage | Slowdown),
        new Row("partition", "WHO... [| WHO...]", Instant | Outage),
        new Row("block", "FROM TO", None),
        new Row("heal", "", Instant | Repair),
        new Row("slow-disk", "WHO TIMES", RaftSimOnly | Slowdown),
        new Row("full-disk", "WHO", RaftSimOnly | Outage),
        new Row("free-disk", "WHO", RaftSimOnly | Repair),
        new Row("stall-disk", "WHO TIME", RaftSimOnly | Outage | Slowdown),
        new Row("fail-sync", "WHO", RaftSimOnly | Outage),
        new Row("rot", "WHO", RaftSimOnly | DataLoss),
        new Row("slow-link", "FROM TO TIMES", RaftSimOnly | Slowdown),
        new Row("limit-link", "FROM TO BYTES|none", RaftSimOnly | Slowdown),
        new Row("stall-bulk", "FROM TO", RaftSimOnly | Slowdown),
        new Row("free-bulk", "FROM TO", RaftSimOnly | Repair),
        new Row("cut-link", "ONE OTHER", None),
        new Row("mend-link", "ONE OTHER", Repair),
        new Row("flap-link", "ONE OTHER EVERY TIME", None),
        new Row("reset-link", "ONE OTHER", RaftSimOnly),
        new Row("readdress", "WHO...", RaftSimOnly | Outage | StartsServers),
        new Row("swap-addresses", "ONE OTHER", RaftSimOnly | Outage | StartsServers),
        new Row("update-peers", "WHO", RaftSimOnly | Outage | StartsServers | Repair),
        new Row("copy-disk", "WHO [in-place]", RaftSimOnly | DataLoss),
        new Row("end-copies", "", RaftSimOnly | Repair),
        new Row("transfer", "WHO TO", Instant),
        new Row("remove", "WHO GONE", Instant | Repair),
        new Row("propose", "WHO TEXT", None),
        new Row("autopilot", "[WHO] SETTING=VALUE...", Repair),
        new Row("add", "N [version V] [zone ZONE]", Instant | StartsServers | AddsServers),
        new Row("upgrade", "WHO... VERSION [TIME]", Outage | GracefulStop | StartsServers | ChangesVersion),
        new Row("delay", "WHO... [| WHO...] TIME", Slowdown),
        new Row("remove-dead", "", Repair),
        new Row("expect", "CONDITION [within TIME]", Expectation | Instant),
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
