namespace RaftSim.Server;

/// <summary>
/// The data that an operator allows to be dropped: members of a snapshot that seem to be renamed, and the read-only members of
/// commands that cannot be read whole.
/// </summary>
internal static class DroppedMembers
{
    public const string Variable = "RAFTSIM_DROP_MEMBERS";

#pragma warning disable RS0030 // No option reaches a state machine that another one wraps. It is read only after an error.
    public static string[] Allowed => (Environment.GetEnvironmentVariable(Variable) ?? "")
        .Split([',', ' ', '"', '\r'], StringSplitOptions.RemoveEmptyEntries);
#pragma warning restore RS0030

    /// <summary>Returns a member's name in the variable, which needs no quotes in any shell.</summary>
    public static string NameOf(TypeShape owner, string storedName) => Escape($"{owner.Name}.{storedName}");

    /// <summary>Returns the name for the commands of a type. No member's name has a colon.</summary>
    public static string NameOfCommands(TypeShape command) => $"commands:{Escape(command.Name)}";

    /// <summary>Returns the variable with its present names and further ones.</summary>
    public static string AssignmentWith(IEnumerable<string> names) => $"{Variable}={string.Join(',', Allowed.Concat(names))}";

    private static string Escape(string name) =>
        string.Concat(name.Select(static one => char.IsLetterOrDigit(one) || one == '.' ? one : '_'));
}
