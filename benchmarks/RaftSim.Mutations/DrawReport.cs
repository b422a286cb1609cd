using static System.FormattableString;

namespace RaftSim.Mutations;

/// <summary>Prints the result for each mutation of a draw, and the share of harmful mutations that were detected.</summary>
internal static class DrawReport
{
    private static readonly string[] _benign = ["equivalent", "harmless"];

    /// <summary>A survivor counts as harmful unless <c>survivors.tsv</c> labels it as equivalent or harmless.</summary>
    public static void Print(string root, IReadOnlyList<Mutant> mutants)
    {
        Dictionary<string, string> labels = File.ReadLines(Path.Combine(root, "benchmarks/RaftSim.Mutations/survivors.tsv"))
            .Select(line => line.Split('\t')).Where(fields => fields.Length > 1)
            .ToDictionary(fields => fields[0], fields => fields[1], StringComparer.Ordinal);
        foreach (Mutant mutant in mutants.OrderBy(mutant => mutant.Detection is null))
        {
            string status = mutant.Detection is var (trial, checker)
                ? $"found by {checker} "
                    + (trial.Test is { } test ? $"in {test.Split('(')[0]}" : Invariant($"at seed {trial.Seed}"))
                : Invariant($"{LabelOf(mutant)}, ran in {mutant.SeedsReached} seeds")
                    + (mutant.HasChangedRun ? ", changes runs" : "");
            Console.WriteLine($"{mutant.Bug.Name}  {status,-48}  {mutant.Bug.Description}");
        }

        int found = mutants.Count(mutant => mutant.Detection is not null);
        string[] survivors = [.. mutants.Where(mutant => mutant.Detection is null).Select(LabelOf)];
        int harmful = found + survivors.Count(label => !_benign.Contains(label));
        IEnumerable<string> counts = survivors.CountBy(label => label, StringComparer.Ordinal)
            .Select(count => Invariant($", {count.Value} {count.Key}")).Order(StringComparer.Ordinal);
        int byTests = mutants.Count(mutant => mutant.Detection?.Trial.Test is not null);
        Console.WriteLine(Invariant(
            $"{mutants.Count} mutations: {found - byTests} found by seeds, {byTests} by tests{string.Concat(counts)}"));
        Console.WriteLine(Invariant($"found {found} of {harmful} harmful ones, {100.0 * found / Math.Max(harmful, 1):F0} %"));

        string LabelOf(Mutant mutant) => labels.GetValueOrDefault(mutant.Bug.Name, "unlabelled");
    }
}
