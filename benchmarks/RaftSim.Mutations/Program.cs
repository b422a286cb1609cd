using System.CommandLine;
using System.Text.Json;
using static System.FormattableString;

namespace RaftSim.Mutations;

/// <summary>Measures how well and how fast the simulator finds bugs.</summary>
internal static class Program
{
    public static int Main(string[] arguments)
    {
        if (arguments is ["worker"])
        {
            Worker.Serve();
            return 0;
        }

        if (arguments is ["tests"])
        {
            Console.WriteLine(JsonSerializer.Serialize(new TestCases().Names));
            return 0;
        }

        RootCommand command = new("Measures how the simulator finds bugs. Run it in the root of a checkout.")
        {
            DrawCommand(), PlantedCommand(), UnreachedCommand(),
        };
        try
        {
            return command.Parse(arguments).Invoke(new InvocationConfiguration { EnableDefaultExceptionHandler = false });
        }
        catch (Exception failure) when (failure is InvalidOperationException or IOException)
        {
            Console.Error.WriteLine($"error: {failure.Message}");
            return 2;
        }
    }

    private static Command DrawCommand()
    {
        Option<int> draw = NumberOption("--draw", "The seed that draws the mutations", 1);
        Option<int> count = NumberOption("--mutations", "How many mutations are drawn", 150);
        Option<int> seeds = NumberOption("--seeds", "How many worlds look for each", 300);
        Option<int> together = NumberOption("--together", "How many survivors share a run; 1 is exact and slow", 12);
        Option<string[]> only = OnlyOption();
        Option<string[]> files = StringsOption("--files", "Draws only from files with one of these in their path");
        Option<string[]> tests = StringsOption("--tests", "Runs only tests with one of these in their name");
        Option<bool> planted = new("--planted") { Description = "Looks for the bugs of tests/tools/Mutants instead" };
        Command command = new("draw", "Draws mechanical mutations and reports which ones default worlds or tests find.")
        {
            draw, count, seeds, together, only, files, tests, planted,
        };
        command.SetAction(parsed =>
        {
            CoreSource source = new(".", hasTests: true);
            List<Bug> drawn = parsed.GetValue(planted)
                ? [.. PlantedBugs.NamesIn(".").Select(name => PlantedBugs.Read(source, name))]
                : MutationDraw.Of(source, parsed.GetValue(draw), parsed.GetValue(count), parsed.GetValue(files) ?? []);
            string[] names = Select(drawn.Select(bug => bug.Name), parsed.GetValue(only));
            Bug[] bugs = [.. drawn.Where(bug => names.Contains(bug.Name))];
            using Simulator simulator = Simulator.Build(source, bugs);
            MutationSearch search = new(simulator, bugs, parsed.GetValue(together));
            for (int seed = 1, survivors = bugs.Length; seed <= parsed.GetValue(seeds) && survivors > 0; seed++)
            {
                search.Try((ulong)seed);
                survivors = search.Mutants.Count(mutant => mutant.Detection is null);
                Console.Error.Write(seed % 20 == 0 ? Invariant($"{survivors} survive {seed} seeds\n") : "");
            }

            foreach (Mutant survivor in search.Mutants.Where(mutant => mutant.Detection is null))
            {
                Console.Error.WriteLine($"{survivor.Bug.Name} has survived the seeds: {survivor.Bug.Description}");
            }

            string[] filters = parsed.GetValue(tests) is [_, ..] matches ? matches : [""];
            simulator.Tests().Where(test => filters.Any(test.Contains)).ToList().ForEach(search.Try);
            DrawReport.Print(source.Root, search.Mutants);
        });
        return command;
    }

    private static Command PlantedCommand()
    {
        Option<DirectoryInfo> against = new Option<DirectoryInfo>("--against")
        {
            Description = "Another checkout, for the second column. Only bugs that both have are measured",
        }.AcceptExistingOnly();
        Option<int> first = NumberOption("--first", "The first seed", 1);
        Option<int> seeds = NumberOption("--seeds", "How many worlds look for each bug at most", 1000);
        Option<string[]> only = OnlyOption();
        Command command = new("planted", "Measures the CPU time that default worlds need for the planted bugs.")
        {
            against, first, seeds, only,
        };
        command.SetAction(parsed =>
        {
            string[] roots = parsed.GetValue(against) is { } other ? [".", other.FullName] : ["."];
            string[] names = Select(
                roots.Select(PlantedBugs.NamesIn).Aggregate((one, two) => one.Intersect(two, StringComparer.Ordinal)),
                parsed.GetValue(only));
            using Simulator current = Plant(roots[0], names);
            using Simulator? second = roots.Length > 1 ? Plant(roots[1], names) : null;
            PlantedBugBenchmark.Run(
                second is null ? [current] : [current, second], names, (ulong)parsed.GetValue(first), parsed.GetValue(seeds));
        });
        return command;
    }

    private static Command UnreachedCommand()
    {
        Option<int> seeds = NumberOption("--seeds", "How many worlds are run", 300);
        Command command = new("unreached", "Lists the lines that default worlds never run.") { seeds };
        command.SetAction(parsed => UnreachedCode.Print(new CoreSource("."), parsed.GetValue(seeds)));
        return command;
    }

    private static Simulator Plant(string root, string[] names)
    {
        CoreSource source = new(root);
        return Simulator.Build(source, [.. names.Select(name => PlantedBugs.Read(source, name))]);
    }

    private static string[] Select(IEnumerable<string> names, string[]? prefixes)
    {
        string[] all = [.. names];
        return prefixes is null or [] ? all : [.. prefixes.SelectMany(Matching).Distinct(StringComparer.Ordinal)];

        string[] Matching(string prefix) =>
            Array.FindAll(all, name => name.StartsWith(prefix, StringComparison.Ordinal)) is [_, ..] matches
                ? matches
                : throw new InvalidOperationException($"--only {prefix}: the name of no bug starts like that");
    }

    private static Option<string[]> OnlyOption() => StringsOption("--only", "Only the bugs with names that start like these");

    private static Option<string[]> StringsOption(string name, string description) =>
        new(name) { Description = description, AllowMultipleArgumentsPerToken = true };

    private static Option<int> NumberOption(string name, string description, int defaultValue)
    {
        Option<int> option = new(name) { Description = description, DefaultValueFactory = _ => defaultValue };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && !(int.TryParse(token.Value, null, out int value) && value is >= 1 and <= 60_000))
            {
                result.AddError($"{name} {token.Value}: must be a number from 1 to 60000");
            }
        });
        return option;
    }
}
