namespace RaftSim.Server;

/// <summary>The checksums of a typed state, from a <see cref="StateChecksumWriter"/>.</summary>
/// <param name="Total">The checksum of the whole state. Only one of the same <see cref="StateLayout"/> is comparable.</param>
/// <param name="Members">The checksum of each stored member, which a build with other types can compare, too.</param>
internal sealed record StateChecksums(ulong Total, IReadOnlyList<MemberChecksum> Members);

/// <summary>The checksum of the values that a state has in one member: either of its zeros, or of all others.</summary>
/// <param name="Path">The way to the member by its names in JSON, such as <c>State.Accounts[].Balance</c>.</param>
/// <param name="Form">Identifies what else decides the checksum of a value, such as the kinds of collection on that way.</param>
/// <param name="Tokens">A bit for each type of JSON token that the values have, except null.</param>
/// <param name="Sum">The checksum, which is 0 without values.</param>
internal readonly record struct MemberChecksum(string Path, ulong Form, uint Tokens, ulong Sum)
{
    /// <summary>Returns the paths of the members that two states store in the same way, but with other values.</summary>
    public static IEnumerable<string> FindChanged(IEnumerable<MemberChecksum> before, IEnumerable<MemberChecksum> after) =>
    (
        from was in before
        join now in after on (was.Path, was.Form) equals (now.Path, now.Form)
        where was.Sum != now.Sum && (was.Tokens == 0 || now.Tokens == 0 || (was.Tokens & now.Tokens) != 0)
        select was.Path
    ).Distinct(StringComparer.Ordinal);
}
