namespace RaftSim.Server;

/// <summary>The members of a snapshot whose data an operator allows to be dropped, although they seem to be renamed.</summary>
internal static class DroppedMembers
{
    public const string Variable = "RAFTSIM_DROP_MEMBERS";

#pragma warning disable RS0030 // No option reaches a state machine that another one wraps. Only a refused snapshot reads this.
    public static string[] Allowed => (Environment.GetEnvironmentVariable(Variable) ?? "")
        .Split([',', ' ', '"', '\r'], StringSplitOptions.RemoveEmptyEntries);
#pragma warning restore RS0030

    /// <summary>Returns a member's name in the variable, which needs no quotes in any shell.</summary>
    public static string NameOf(TypeShape owner, string storedName) =>
        string.Concat($"{owner.Name}.{storedName}".Select(static one => char.IsLetterOrDigit(one) || one == '.' ? one : '_'));
}
