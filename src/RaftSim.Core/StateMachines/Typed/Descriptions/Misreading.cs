namespace RaftSim.Server;

/// <summary>Something that another version stores, and that this one would read as another value without an error.</summary>
/// <param name="Problem">Names the value, and both meanings.</param>
/// <param name="Remedy">The change of this version after which it reads the value as it was meant.</param>
/// <param name="Names">The names in <see cref="DroppedMembers"/> that accept it.</param>
internal sealed record Misreading(string Problem, string Remedy, string[] Names)
{
    public bool IsAccepted => !Names.Except(DroppedMembers.Allowed, StringComparer.Ordinal).Any();

    /// <summary>Lists each remedy once, with the first problem that it solves.</summary>
    public static IEnumerable<string> Describe(IEnumerable<Misreading> all) =>
        all.DistinctBy(static one => one.Remedy, StringComparer.Ordinal).Select(static one => $"{one.Problem}: {one.Remedy}");

    /// <summary>Returns the error with which a server stops, or rejects an archive.</summary>
    /// <param name="subject">The data.</param>
    /// <param name="all">What would be misread in it.</param>
    public static string ErrorFor(string subject, IEnumerable<Misreading> all) => $"this version would misread {subject}. "
        + $"{string.Join(". ", Describe(all))}. The data is intact, and the version that has written it can still read it";

    /// <summary>Returns the advice that accepts them all.</summary>
    public static string AdviceToAccept(IEnumerable<Misreading> all) => "start every server of this version with the environment "
        + $"variable {DroppedMembers.AssignmentWith(all.SelectMany(static one => one.Names).Distinct(StringComparer.Ordinal))}";
}
