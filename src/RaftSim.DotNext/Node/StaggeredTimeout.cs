using System.Security.Cryptography;

namespace RaftSim.DotNext;

/// <summary>
/// Chooses a node's first election timeout. A voter refuses votes until its own timeout, so a failover takes the longest timeout
/// in a majority, and the range must be narrow. Random values in a narrow range often split the vote, so the members are spaced
/// evenly. A node whose campaign fails draws again from DotNext's whole range, as a slow network needs.
/// </summary>
internal static class StaggeredTimeout
{
    private const double Range = 0.35;

    /// <summary>Returns the timeout as a multiple of <c>ElectionTimeout</c>.</summary>
    /// <param name="name">The node's name.</param>
    /// <param name="members">The members. A node that is not among them cannot know which values are free.</param>
    public static double FactorOf(string name, IEnumerable<string> members)
    {
        List<string> ordered = [.. members.Order(StringComparer.Ordinal)];
        int rank = ordered.IndexOf(name);
        double position = rank < 0 ? RandomNumberGenerator.GetInt32(100) / 100.0 : rank / Math.Max(1.0, ordered.Count - 1);
        return 1 + (Range * position);
    }
}
