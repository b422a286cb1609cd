using static RaftSim.Server.SettingNames;

namespace RaftSim.Server;

/// <summary>
/// The remedies that touch a server's data. A server cannot know which data its operator needs, so none of them deletes a data
/// directory or chooses one. The steps that lose nothing come first.
/// </summary>
internal static class DataRemedies
{
    /// <summary>The voters that are safe to start. Empty or removed ones may form a second cluster.</summary>
    public const string StoppedVoters = "the stopped voters that have their data, except any that a recovery has removed";

    /// <summary>The steps for a server that cannot use its data. They continue a sentence.</summary>
    public const string ForUnusableData = $"start {StoppedVoters}. If the other servers have a leader, move this server's data "
        + $"directory away, and start it with {JoinInPlaceOfPeers}. Only if at least half of the voters have permanently lost "
        + "their data, recover the intact server with the longest log: see 'raftsim help storage recover'. Only if no server is "
        + "intact, restore a backup into a new cluster";

    /// <summary>The steps that save all writes of a stopped server, and need no leader. They continue a sentence.</summary>
    public const string SaveFromCopy = "run 'raftsim storage recover' on a copy with only an unused address in --peers, start "
        + "the copy alone there, and run 'raftsim operator snapshot save FILE'";

    /// <summary>Returns the steps for servers of two clusters, which are the same on both.</summary>
    public static string ForTwoClusters(ServerAddress one, ServerAddress other) =>
        $"The writes of two clusters cannot be merged. Start {StoppedVoters}. {InspectBoth(one, other)} Then choose one, and "
        + "recover it if its quorum is permanently lost. Stop the servers of the other, move their data directories away, and "
        + $"start them with {JoinInPlaceOfPeers}. To keep both, take each out of the other's Join and Peers.";

    /// <summary>Returns the steps for two copies of a data directory, which are the same on both.</summary>
    public static string ForCopies(ServerAddress one, ServerAddress other) =>
        $"The writes of two copies cannot be merged. {InspectBoth(one, other)} Then choose one; within one cluster, the one "
        + $"that its leader accepts. Stop the other, move its data directory away, and start it with its own {Name}, and with "
        + $"{JoinInPlaceOfPeers}.";

    /// <summary>Returns the steps for a server whose committed entries a recovery has replaced. They need no leader.</summary>
    public static string ForReplacedEntries(ServerAddress server) =>
        $"Stop the server at {server} if it runs, and keep its data directory. To save its writes, {SaveFromCopy}. "
        + $"To rejoin without them, move the directory away, and start the server with {JoinInPlaceOfPeers}. If the "
        + "others have no leader without it, or you want its data in place of theirs, stop all servers, and save the writes of "
        + "both sides in that way. Then recover the one that you choose, with only itself in --peers, and let the others rejoin "
        + "without their writes.";

    // A restarted server applies the end of its log only once a leader has confirmed it.
    private static string InspectBoth(ServerAddress one, ServerAddress other) =>
        $"Look at the data at {string.Join(" and ", new SortedSet<ServerAddress> { one, other })}, and save each with "
        + "'raftsim operator snapshot save -stale FILE'. Without a leader, a server may not show or save all its data: stop "
        + $"it, and check its last entry with 'raftsim storage inspect'. To save it all, {SaveFromCopy}.";
}
