namespace RaftSim.Server;

// Invariant: while a server knows that a majority has another state, and versions do not explain that, no client gets anything
// from its state machine except through a stale read.
//
// Failure modes, and why they cannot occur:
// 1. A request that began before the verdict gets its result after it. Every reply is checked when it is sent, and so is a cached
//    reply to a duplicate. An error of the state machine depends on the state, so it counts as a result.
// 2. A client is told that a command had no effect, although it is applied. Only a waiting command is refused, and that refusal
//    becomes an unknown outcome if an earlier attempt may have been applied.
// 3. A diverged leader misleads or blocks the other servers. It still appends their commands and issues read indexes, neither of
//    which depends on its state. It only sends no result, so the forwarding server takes that from its own state machine.
// 4. A restart ends the refusal. The stored verdict holds from the start, until an agreement or a new state outdates it.
// 5. The refusal prevents its own end. Comparisons need no commands, and restores, sessions, tokens and the operator's requests
//    pass.

/// <summary>Keeps the results of a diverged state machine from clients.</summary>
internal sealed class DivergenceGate(string serverName, LocalChecksums checksums)
{
    public bool IsWithholding => checksums.Divergence.WithholdsResults;

    /// <summary>Returns why a local client's request must not be executed; <see langword="null"/> if it may be.</summary>
    public ErrorReply? Check(ServerRequest request) => IsWithholding
        && request is ProposeRequest or QueryRequest { Stale: false } or WatchRequest { NeedsLeader: true }
        ? Unavailable()
        : null;

    /// <summary>Returns the error that replaces a reply; <see langword="null"/> if the reply may be sent.</summary>
    public ErrorReply? Withhold(PendingRequest pending, ServerReply reply) => pending.Request switch
    {
        _ when !IsWithholding => null,
        ProposeRequest when pending.IsCommitted || pending.MayBeApplied || reply is CommandReply => new(
            ServerErrorKind.OutcomeUnknown,
            $"{ErrorPrefix.OutcomeUnknown}, the command may have been applied: {CauseAndRemedy()}"),
        QueryRequest { Stale: false } when pending.Stage == PendingStage.Querying || reply is QueryReply => Unavailable(),
        _ => null,
    };

    // By the first four words, HTTP clients of every release know that nothing was done, and try their next address.
    private ErrorReply Unavailable() => HostReplies.Unavailable($"Not ready to serve: {CauseAndRemedy()}");

    private string CauseAndRemedy() =>
        $"{serverName} has diverged: {checksums.Divergence.Text}; use another server. To repair this one, run: raftsim help "
        + "divergence";
}
