namespace RaftSim.Server;

/// <summary>The remedies for the causes of a <see cref="MembershipReason"/>.</summary>
internal static class MembershipRemedies
{
    /// <summary>Returns what lets the server at <paramref name="outsider"/> into the cluster of the other one.</summary>
    public static string For(ReasonCode cause, ServerAddress outsider, ServerAddress member) => cause switch
    {
        ReasonCode.CopiedFolder => "Keep one copy: the member of a larger cluster, or the one whose writes you need. Stop the "
            + "others, and move their data directories away. Start each with its own --name, and --join the one that you kept.",
        ReasonCode.OtherCluster => $"The writes of two clusters cannot be merged. To keep those of {member}, stop the server at "
            + $"{outsider}, move its data directory away, and start it with --join {member}. To keep both clusters, take each "
            + "out of the other's --join and --peers.",
        ReasonCode.OtherRegion => "Restart the server whose --region is wrong.",
        ReasonCode.OtherPeers => "Restart the servers whose --peers is wrong: all initial peers need the same list.",
        ReasonCode.OtherProtocol => "Stop the server that differs, move its data directory away, and start it with the "
            + "--engine and release of the others.",
        ReasonCode.OlderRelease => "Upgrade the server that runs the older version.",
        ReasonCode.SameName => "Restart one of the two servers with a --name of its own, also in --peers.",
        ReasonCode.ReadReplica => "Restart a server without --non-voting-server.",
        ReasonCode.NotListed => $"To add the server at {outsider}, restart it with --join {member}. Otherwise stop it.",
        ReasonCode.Silent => "Start each server that does not respond. If it runs, check the network, TLS, and the Raft "
            + "addresses in --join, --peers and --advertise.",
        ReasonCode.Unavailable => "Run raftsim status on that server, or restart this one with --join and a member's address.",
        ReasonCode.StateDiffers => ForReplacedEntries(outsider),
        _ => $"If this lasts, do what the reason says, or restart the server at {outsider} with a --name, --id and address "
            + "that no member has.",
    };

    /// <summary>Returns the remedy for a server whose committed entries a recovery has replaced.</summary>
    public static string ForReplacedEntries(ServerAddress server) =>
        $"Keep the server at {server} stopped, and keep its data directory. To save its writes, run raftsim storage recover on a "
        + "copy with only an unused address in --peers, start the copy alone there, and run raftsim operator snapshot save. "
        + "To rejoin without them, move the directory aside, and start the server with Join (--join). If the others have no "
        + "leader without it, first stop them, and repeat their recovery without it.";
}
