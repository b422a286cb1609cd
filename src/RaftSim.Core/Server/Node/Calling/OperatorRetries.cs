namespace RaftSim.Server;

/// <summary>
/// What the retries of autopilot's operations share between real servers and the simulator. Each has its own loop: only the
/// simulator's follows the leader, repeats a read of unknown outcome, and allows for long election timeouts.
/// </summary>
internal static class OperatorRetries
{
    public static readonly Duration Time = Duration.Seconds(15);
    public static readonly Duration Interval = Duration.Milliseconds(50);

    /// <summary>Turns the empty result of a new leader or a new cluster into an error that is retried.</summary>
    public static ServerReply Normalize(ServerRequest request, ServerReply reply) => reply switch
    {
        AutopilotHealthReply { State: null } => new ErrorReply(ServerErrorKind.NotReady, "autopilot has not run yet"),
        ErrorReply { Kind: ServerErrorKind.NotFound } missing when request is GetAutopilotConfigRequest =>
            missing with { Kind = ServerErrorKind.NotReady },
        _ => reply,
    };
}
