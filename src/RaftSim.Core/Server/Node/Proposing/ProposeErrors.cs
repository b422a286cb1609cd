using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Error messages for proposals that the consensus engine did not accept.</summary>
internal static class ProposeErrors
{
    /// <summary>The target of a transfer was not elected in time.</summary>
    public const string TransferTimedOut = "leadership transfer timeout";

    /// <summary>Returns the error message for a result.</summary>
    public static string Of(ProposeResult result) => result switch
    {
        ProposeResult.NotLeader => "node is not the leader",
        ProposeResult.NoCommitThisTerm => "the leader has not committed an entry of its term yet",
        ProposeResult.ChangePending => "another configuration change is not committed yet",
        ProposeResult.NotCaughtUp => "the server has not caught up with the log yet",
        ProposeResult.LastVoter => "need at least one voter in configuration",
        ProposeResult.UnknownServer => "the server is not in the configuration",
        ProposeResult.AlreadyPresent => "the id or the address belongs to another server of the configuration",
        ProposeResult.Busy => "too many commands are waiting to be committed",
        ProposeResult.TransferInProgress => "leadership is being transferred",
        ProposeResult.TargetNonVoter => "the target is not a voter",
        ProposeResult.NoSuccessor => "no other voter is in contact",
        ProposeResult.NotSupported => "the engine does not support this change",
        _ => result.ToString(),
    };
}
