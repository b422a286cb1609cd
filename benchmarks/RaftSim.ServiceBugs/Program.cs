// Measures how the default fault property finds the bugs of an example service.
//
//   dotnet run -c Release --project benchmarks/RaftSim.ServiceBugs [-- all [RUNS [SEED]]]
//       every bug, ten times, with the guide's number of schedules
//   dotnet run -c Release --project benchmarks/RaftSim.ServiceBugs -- BUG [TARGET [SCHEDULES [SEED]]]
//       one run, with its report; the bug None is the correct service
using System.Globalization;
using RaftSim.ServiceBugs;
using RaftSim.Testing;

Dictionary<string, FaultTarget> targets = new(StringComparer.Ordinal)
{
    ["simulator"] = FaultTarget.Simulator,
    ["builtin"] = FaultTarget.Builtin(TestTransports.Tcp),
    ["dotnext"] = FaultTarget.DotNext(TestTransports.Tcp),
};

if (args is [] or ["all", ..]
    && int.TryParse(args.ElementAtOrDefault(1) ?? "10", CultureInfo.InvariantCulture, out int count) && count > 0
    && ulong.TryParse(args.ElementAtOrDefault(2) ?? "1", CultureInfo.InvariantCulture, out ulong seed))
{
    Console.WriteLine("| bug | found | schedules | CPU, in s | steps after shrinking |");
    Console.WriteLine("|---|---|---|---|---|");
    foreach (Bug bug in Enum.GetValues<Bug>().Skip(1))
    {
        Search[] runs =
        [
            .. Enumerable.Range(0, count)
                .Select(run => Search.Run(bug, FaultTarget.Simulator, StoreTest.MaxTest, seed + (ulong)run)),
        ];
        Console.WriteLine($"| {bug} | {runs.Count(static run => run.Failure is not null)} of {count} "
            + $"| {Spread(runs.Select(static run => (double)run.Schedules), "0")} "
            + $"| {Spread(runs.Select(static run => run.Cpu.TotalSeconds), "0.0")} "
            + $"| {Spread(runs.Select(static run => (double)run.Steps), "0")} |");
    }

    return 0;
}

if (!Enum.TryParse(args[0], ignoreCase: true, out Bug chosen) || !Enum.IsDefined(chosen)
    || !targets.TryGetValue(args.ElementAtOrDefault(1) ?? "simulator", out FaultTarget? target)
    || !int.TryParse(args.ElementAtOrDefault(2) ?? "100", CultureInfo.InvariantCulture, out int schedules) || schedules < 1
    || !ulong.TryParse(args.ElementAtOrDefault(3) ?? "1", CultureInfo.InvariantCulture, out ulong first))
{
    await Console.Error.WriteLineAsync(
        $"error: \"{string.Join(' ', args)}\": must be one of {string.Join(", ", Enum.GetNames<Bug>())}"
        + $"; then one of {string.Join(", ", targets.Keys)}; then the number of schedules, and a seed");
    return 2;
}

FaultTest<Store> test = StoreTest.Of(chosen, target);
Search search = Search.Run(test, schedules, first);
Console.WriteLine(search.Failure?.Message ?? $"no failure; {test.Coverage}");
Console.WriteLine(FormattableString.Invariant($"{search.Schedules} schedules, {search.Cpu.TotalSeconds:0.0} s of CPU"));
return (search.Failure is null) == (chosen == Bug.None) ? 0 : 1;

// The median, and the maximum in parentheses.
static string Spread(IEnumerable<double> values, string format)
{
    string[] sorted = [.. values.Order().Select(value => value.ToString(format, CultureInfo.InvariantCulture))];
    return $"{sorted[sorted.Length / 2]} ({sorted[^1]})";
}
