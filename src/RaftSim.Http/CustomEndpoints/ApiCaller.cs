using RaftSim.Http.Access;
using RaftSim.Http.Access.Policies;

namespace RaftSim.Http;

/// <summary>What a policy can allow for a <c>path</c> among the <c>variables</c> of a namespace.</summary>
[Flags]
public enum PathCapabilities
{
    /// <summary>Nothing.</summary>
    None = 0,

    /// <summary>Sees that it exists. <c>read</c> includes this.</summary>
    List = 1,

    /// <summary>Reads its content.</summary>
    Read = 2,

    /// <summary>Creates and changes it.</summary>
    Write = 4,

    /// <summary>Deletes it.</summary>
    Destroy = 8,
}

/// <summary>The sender of an <see cref="ApiCall"/>, with the rights of its token.</summary>
public sealed class ApiCaller
{
    private readonly Caller _caller;

    internal ApiCaller(Caller caller) => _caller = caller;

    /// <summary>Whether it may do everything: it has a management token, or access control is off.</summary>
    public bool IsManagement => _caller.Has(AccessRights.Management);

    /// <summary>Whether it may do all of these things with a path. The closest rule of its policies decides.</summary>
    /// <param name="capabilities">What it wants to do.</param>
    /// <param name="space">The namespace, usually <c>default</c>.</param>
    /// <param name="path">The path.</param>
    public bool May(PathCapabilities capabilities, string space, string path) =>
        IsManagement || PathRule.CapabilitiesOf(_caller.Paths, space, path).HasFlag(capabilities);

    /// <summary>
    /// Returns the rules behind <see cref="May"/>, so that a query can leave out what the caller may not see. The first pattern
    /// that matches a path decides, and a path without one is not allowed. In a pattern, <c>*</c> matches any text.
    /// </summary>
    /// <param name="capabilities">What it wants to do.</param>
    /// <param name="space">The namespace, usually <c>default</c>.</param>
    public IEnumerable<(string Pattern, bool IsAllowed)> RulesFor(PathCapabilities capabilities, string space) =>
        IsManagement ? [("*", true)] : PathRule.InOrder(_caller.Paths, space, capabilities);
}
