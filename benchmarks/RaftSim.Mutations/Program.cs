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
        Option<int> draw = Number("--draw", "The seed that draws the mutations", 1);
        Option<int> count = Number("--mutations", "How many mutations are drawn", 150);
        Option<int> seeds = Number("--seeds", "How many worlds look for each", 300);
        Option<int> together = Number("--together", "How many survivors share a run; 1 is exact and slow", 12);
        Option<string[]> only = Only();
        Option<string[]> files = Texts("--files", "Draws only from files with one of these in their path");
        Option<string[]> tests = Texts("--tests", "Runs only tests with one of these in their name");
        Option<bool> planted = new("--planted") { Description = "Looks for the bugs of tests/tools/Mutants instead" };
        Command command = new("draw", "Draws mechanical mutations and reports which ones default worlds or tests find.")
        {
            draw, count, seeds, together, only, files, tests, planted,
        };
        command.SetAction(given =>
        {
            CoreSource source = new(".", hasTests: true);
            List<Bug> drawn = given.GetValue(planted)
                ? [.. PlantedBugs.NamesIn(".").Select(name => PlantedBugs.Read(source, name))]
                : MutationDraw.Of(source, given.GetValue(draw), given.GetValue(count), given.GetValue(files) ?? []);
            string[] names = Select(drawn.Select(bug => bug.Name), given.GetValue(only));
            Bug[] bugs = [.. drawn.Where(bug => names.Contains(bug.Name))];
            using Simulator simulator = Simulator.Build(source, bugs);
            MutationSearch search = new(simulator, bugs, given.GetValue(together));
            for (int seed = 1, left = bugs.Length; seed <= given.GetValue(seeds) && left > 0; seed++)
            {
                search.Try((ulong)seed);
                left = search.Suspects.Count(suspect => suspect.Found is null);
                Console.Error.Write(seed % 20 == 0 ? Invariant($"{left} survive {seed} seeds\n") : "");
            }

            string[] parts = given.GetValue(tests) is [_, ..] some ? some : [""];
            simulator.Tests().Where(test => parts.Any(test.Contains)).ToList().ForEach(search.Try);
            DrawReport.Print(source.Root, search.Suspects);
        });
        return command;
    }

    private static Command PlantedCommand()
    {
        Option<DirectoryInfo> against = new Option<DirectoryInfo>("--against")
        {
            Description = "Another checkout, for the second column. Only bugs that both have are measured",
        }.AcceptExistingOnly();
        Option<int> first = Number("--first", "The first seed", 1);
        Option<int> seeds = Number("--seeds", "How many worlds look for each bug at most", 1000);
        Option<string[]> only = Only();
        Command command = new("planted", "Measures the CPU time that default worlds need for the planted bugs.")
        {
            against, first, seeds, only,
        };
        command.SetAction(given =>
        {
            string[] roots = given.GetValue(against) is { } other ? [".", other.FullName] : ["."];
            string[] names = Select(
                roots.Select(PlantedBugs.NamesIn).Aggregate((one, two) => one.Intersect(two, StringComparer.Ordinal)),
                given.GetValue(only));
            using Simulator own = Plant(roots[0], names);
            using Simulator? second = roots.Length > 1 ? Plant(roots[1], names) : null;
            PlantedRace.Run(second is null ? [own] : [own, second], names, (ulong)given.GetValue(first), given.GetValue(seeds));
        });
        return command;
    }

    private static Command UnreachedCommand()
    {
        Option<int> seeds = Number("--seeds", "How many worlds are run", 300);
        Command command = new("unreached", "Lists the lines that default worlds never run.") { seeds };
        command.SetAction(given => Unreached.Print(new CoreSource("."), given.GetValue(seeds)));
        return command;
    }

    private static Simulator Plant(string root, string[] names)
    {
        CoreSource source = new(root);
        return Simulator.Build(source, [.. names.Select(name => PlantedBugs.Read(source, name))]);
    }

    private static string[] Select(IEnumerable<string> names, string[]? starts)
    {
        string[] all = [.. names];
        return starts is null or [] ? all : [.. starts.SelectMany(Matching).Distinct(StringComparer.Ordinal)];

        string[] Matching(string start) =>
            Array.FindAll(all, name => name.StartsWith(start, StringComparison.Ordinal)) is [_, ..] some
                ? some
                : throw new InvalidOperationException($"--only {start}: the name of no bug starts like that");
    }

    private static Option<string[]> Only() => Texts("--only", "Only the bugs with names that start like these");

    private static Option<string[]> Texts(string name, string description) =>
        new(name) { Description = description, AllowMultipleArgumentsPerToken = true };

    private static Option<int> Number(string name, string description, int usual)
    {
        Option<int> option = new(name) { Description = description, DefaultValueFactory = _ => usual };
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
