using static System.FormattableString;

namespace RaftSim.Mutations;

/// <summary>Prints the result for each mutation of a draw, and the share of harmful mutations that were detected.</summary>
internal static class DrawReport
{
    private static readonly string[] _benign = ["equivalent", "harmless"];

    /// <summary>A survivor counts as harmful unless <c>survivors.tsv</c> labels it as equivalent or harmless.</summary>
    public static void Print(string root, IReadOnlyList<Suspect> suspects)
    {
        Dictionary<string, string> labels = File.ReadLines(Path.Combine(root, "benchmarks/RaftSim.Mutations/survivors.tsv"))
            .Select(line => line.Split('\t')).Where(fields => fields.Length > 1)
            .ToDictionary(fields => fields[0], fields => fields[1], StringComparer.Ordinal);
        foreach (Suspect suspect in suspects.OrderBy(suspect => suspect.Found is null))
        {
            string fate = suspect.Found is var (trial, checker)
                ? $"found by {checker} "
                    + (trial.Test is { } test ? $"in {test.Split('(')[0]}" : Invariant($"at seed {trial.Seed}"))
                : Invariant($"{LabelOf(suspect)}, ran in {suspect.Reached} seeds")
                    + (suspect.HasChangedRun ? ", changes runs" : "");
            Console.WriteLine($"{suspect.Bug.Name}  {fate,-48}  {suspect.Bug.Description}");
        }

        int found = suspects.Count(suspect => suspect.Found is not null);
        string[] survivors = [.. suspects.Where(suspect => suspect.Found is null).Select(LabelOf)];
        int harmful = found + survivors.Count(label => !_benign.Contains(label));
        IEnumerable<string> counts = survivors.CountBy(label => label, StringComparer.Ordinal)
            .Select(count => Invariant($", {count.Value} {count.Key}")).Order(StringComparer.Ordinal);
        int byTests = suspects.Count(suspect => suspect.Found?.Trial.Test is not null);
        Console.WriteLine(Invariant(
            $"{suspects.Count} mutations: {found - byTests} found by seeds, {byTests} by tests{string.Concat(counts)}"));
        Console.WriteLine(Invariant($"found {found} of {harmful} harmful ones, {100.0 * found / Math.Max(harmful, 1):F0} %"));

        string LabelOf(Suspect suspect) => labels.GetValueOrDefault(suspect.Bug.Name, "unlabelled");
    }
}
