namespace RaftSim.Simulation.DotNext;

/// <summary>Names the member that a substitute replaces.</summary>
/// <param name="type">The full name of the declaring type.</param>
/// <param name="member">The member, if its name is not that of the substitute.</param>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ReplacesAttribute(string type, string? member = null) : Attribute
{
    public ReplacesAttribute(Type type, string? member = null)
        : this(type.FullName!, member)
    {
    }

    public string Type => type;

    public string? Member => member;

    /// <summary>Whether the first parameter is the instance.</summary>
    public bool IsInstance { get; set; }
}
