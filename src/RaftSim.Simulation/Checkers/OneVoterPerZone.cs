namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the votes of a quiet cluster: each zone has one voter, all servers without a zone vote, and read replicas do
/// not. In an upgrade this applies to the new servers. While there are too few of them, it applies to the old servers
/// and to those that already vote.
/// </summary>
internal static class OneVoterPerZone
{
    public const string Name = "one-voter-per-zone";

    /// <summary>Returns what is wrong with the votes in the end; empty if they are right.</summary>
    public static string WhyNot(QuietView view)
    {
        foreach (QuietServer replica in view.Replicas.Where(view.Votes))
        {
            return $"s{replica.True.Number} is a read replica and votes";
        }

        // In an upgrade, MinQuorum decides how many old servers still vote.
        if (view.AreAllNeeded && view.Old.Any(view.Votes))
        {
            return "";
        }

        // Fewer new servers may be enough if some of them voted before the upgrade began.
        bool isDone = view.IsEnough || !view.Old.Any(view.Votes);
        QuietServer[] pool = isDone && view.Old.Count > 0
            ? [.. view.New]
            : [.. view.Eligible.Where(server => view.Old.Count == 0 || view.Old.Contains(server) || view.Votes(server))];
        foreach (IGrouping<string, QuietServer> zone in pool.GroupBy(view.ZoneOf, StringComparer.Ordinal))
        {
            int voters = zone.Count(view.Votes);
            int wanted = zone.Key.Length == 0 ? zone.Count() : 1;
            if (voters != wanted)
            {
                return zone.Key.Length == 0
                    ? $"only {voters} of the {wanted} servers without a zone are voters"
                    : $"zone {zone.Key} has {voters} voters";
            }
        }

        return "";
    }
}
