using System.Text.Json;

namespace RaftSim.Http.Verdict;

/// <summary>A server's place in the Raft configuration.</summary>
internal enum StatusRole
{
    Unknown,
    Leader,
    Voter,
    NonVoter,
    Replica,

    // Outside the Raft configuration.
    None,
}

/// <summary>Whether a server works, and if not, the cause.</summary>
internal enum StatusHealth
{
    // Without a health report.
    Unknown,
    Alive,

    Healthy,

    // Why it is not healthy.
    Failed,
    Left,
    Unreachable,
    NoContact,
    Lagging,
    Diverged,
    AwaitsSkip,
    CannotApply,
    Unchecked,
    Unhealthy,

    // Outside the Raft configuration.
    Joining,
    Refused,
    Removed,
}

/// <summary>The words that an operator sees, such as <c>non-voter</c>. Scripts read them, so no member may be renamed.</summary>
internal static class StatusWords
{
    public static string ToWord(this StatusRole role) => JsonNamingPolicy.KebabCaseLower.ConvertName(role.ToString());

    public static string ToWord(this StatusHealth health) => JsonNamingPolicy.KebabCaseLower.ConvertName(health.ToString());
}
