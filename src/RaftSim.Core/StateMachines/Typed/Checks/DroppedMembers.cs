namespace RaftSim.Server;

/// <summary>
/// The data that an operator allows to be dropped: members of a snapshot that seem to be renamed, the read-only members of
/// commands that cannot be read whole, and the former meaning of a <see cref="Misreading"/>.
/// </summary>
internal static class DroppedMembers
{
    public const string Variable = "RAFTSIM_DROP_MEMBERS";

#pragma warning disable RS0030 // No option reaches a state machine that another one wraps.
    public static string[] Allowed => (Environment.GetEnvironmentVariable(Variable) ?? "")
        .Split([',', ' ', '"', '\r'], StringSplitOptions.RemoveEmptyEntries);
#pragma warning restore RS0030

    /// <summary>Returns a member's name in the variable, which needs no quotes in any shell.</summary>
    public static string NameOf(TypeShape owner, string storedName) => NameOf(owner.Info.Type, storedName);

    /// <summary>Returns the name of a member, or of an enum's value.</summary>
    public static string NameOf(Type owner, string name) => Escape($"{TypeFacts.NameOf(owner)}.{name}");

    /// <summary>Returns the name for the commands of a type. No member's name has a colon.</summary>
    public static string NameOfCommands(TypeShape command) => $"commands:{Escape(command.Name)}";

    /// <summary>Returns the variable with its present names and further ones.</summary>
    public static string AssignmentWith(IEnumerable<string> names) => $"{Variable}={string.Join(',', Allowed.Concat(names))}";

    private static string Escape(string name) =>
        string.Concat(name.Select(static one => char.IsLetterOrDigit(one) || one == '.' ? one : '_'));
}
