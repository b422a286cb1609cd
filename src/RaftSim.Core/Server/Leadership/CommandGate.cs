namespace RaftSim.Server;

/// <summary>Keeps commands out of the leader's log that a state machine could not apply.</summary>
internal sealed class CommandGate(ThisServer self)
{
    // The message of an exception may quote the whole command.
    private const int ReasonLengthMax = 1_000;

    /// <summary>Returns why the command of a request is refused; <see langword="null"/> if it may enter the log.</summary>
    public ErrorReply? Objection(PendingRequest pending)
    {
        if (pending.Request is not ProposeRequest propose || self.Machine is not { } machine)
        {
            return null;
        }

        try
        {
            machine.ValidateCommand(propose.Payload);
            return null;
        }
        catch (Exception e)
        {
            string reason = e.Message.Length > ReasonLengthMax ? $"{e.Message[..ReasonLengthMax]}…" : e.Message;
            return Refusal($"the state machine of {self.Options.Name} refuses the command: {reason}");
        }
    }

    private static ErrorReply Refusal(string text) => new(ServerErrorKind.Refused, text) { Reason = ReasonCode.CommandRefused };
}
