using static RaftSim.Server.SettingNames;

namespace RaftSim.Server;

/// <summary>The remedies for the causes of a <see cref="MembershipReason"/>.</summary>
internal static class MembershipRemedies
{
    /// <summary>Returns why a server waits for an operator. It follows the server's name.</summary>
    /// <param name="expiredDate">The result of <see cref="IInitRequest.DescribeExpiredDate"/>.</param>
    public static string DescribeNoData(string? expiredDate) => "has no data, and has found no cluster" + (expiredDate is null
        ? ""
        : $". It ignores its request for a new cluster, which is dated {expiredDate}: the request is old or copied, or the "
            + "clock has changed since");

    /// <summary>
    /// Returns the remedies for a server without data. Those that lose nothing come first. Without a directory, they name none.
    /// </summary>
    public static string ForNoData(string? quotedDirectory) =>
        "If it had data, as on a volume that is not mounted, bring that back; for the steps, run raftsim help missing-data. "
        + $"If its cluster has other servers, start them, and list them in {Join}. Only to create a new, empty cluster, run "
        + (quotedDirectory is null
            ? "'raftsim storage init' once, for the data directory of one of the initial peers. "
            : $"'raftsim storage init --data-dir {quotedDirectory}' once, for one of the initial peers. ")
        + "In a program, that is ServerHost.InitCluster.";

    /// <summary>Why a leader refuses a server that was removed on purpose.</summary>
    public static string DescribeRemoval(string name, ServerAddress address) =>
        $"{name} at {address} has left the cluster or was removed from it, and stays out";

    /// <summary>Returns what lets the server at <paramref name="outsider"/> into the cluster of the other one.</summary>
    public static string For(ReasonCode cause, ServerAddress outsider, ServerAddress member) => cause switch
    {
        ReasonCode.CopiedFolder => DataRemedies.ForCopies(outsider, member),
        ReasonCode.OtherCluster or ReasonCode.OtherProtocol => DataRemedies.ForTwoClusters(outsider, member),
        ReasonCode.OtherRegion => $"Restart the server whose {Region} is wrong.",
        ReasonCode.OtherPeers => $"Restart the servers whose {Peers} is wrong: all initial peers need the same list.",
        ReasonCode.OlderRelease => "Upgrade the server that runs the older version.",
        ReasonCode.SameName => $"Restart one of the two servers with a {Name} of its own, also in {Peers}.",
        ReasonCode.ReadReplica => $"Restart each read replica with a member's address in {Join}. Only to form a new, empty "
            + $"cluster, restart a server without {NonVotingServer}.",
        ReasonCode.NotListed => $"To add the server at {outsider}, restart it with {member} in {Join}, and the same {Region}. If "
            + "you do not want the server, stop it.",
        ReasonCode.Removed => $"If you do not want the server at {outsider}, stop it for good. To bring it back, run "
            + $"'raftsim server join {outsider}' against a member, or start it with an empty data directory.",
        ReasonCode.RemovedByRecovery => DataRemedies.ForRemovedByRecovery(outsider),
        ReasonCode.Silent => "Start each server that does not respond. "
            + $"If a server runs, check the network, TLS, and the Raft addresses in Join, Peers and {Address}.",
        ReasonCode.Unavailable => "If this server had data, as on a volume that is not mounted, bring that back. Otherwise run "
            + $"raftsim status on that server, or restart this one with a member's address in {Join}.",
        ReasonCode.StateDiffers => DataRemedies.ForReplacedEntries(outsider),
        _ => $"If this lasts, do what the reason says, or restart the server at {outsider} with a {Name}, {Id} and address "
            + "that no member has.",
    };

    /// <summary>Returns the remedy for two servers whose engines or Raft protocols differ.</summary>
    public static string ForOtherProtocol(ServerAddress one, bool isOneEmpty, ServerAddress other, bool isOtherEmpty)
    {
        return (isOneEmpty, isOtherEmpty) switch
        {
            (true, true) => $"Neither {one} nor {other} has a log. Stop the one whose {Engine} or release is wrong, move its "
                + "data directory away, and start it with the right one.",
            (true, false) => ForEmpty(one, other),
            (false, true) => ForEmpty(other, one),
            (false, false) => DataRemedies.ForTwoClusters(one, other),
        };

        static string ForEmpty(ServerAddress empty, ServerAddress member) =>
            $"The server at {empty} has no log. Stop it, move its data directory away, and start it with the {Engine} and "
            + $"release of the server at {member}.";
    }

    /// <summary>Returns the remedy for a server without a log that has another's id. Its data directory stores that id.</summary>
    public static string ForSameId(ServerAddress empty) =>
        $"The server at {empty} has no log. Stop it, move its data directory away, and start it with an {Id} of its own.";

    /// <summary>Returns the remedy for a data directory whose fixed id another one now has.</summary>
    public static string ForReplacedDirectory(ServerAddress outsider, ServerAddress member) =>
        $"The server at {member} has replaced the one at {outsider}. Stop the one at {outsider} for good, or start it with an "
        + $"empty data directory and an {Id} of its own.";
}
