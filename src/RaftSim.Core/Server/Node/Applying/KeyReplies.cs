using System.Text;

namespace RaftSim.Server;

/// <summary>The errors for a command that was not applied because of its idempotency key.</summary>
internal static class KeyReplies
{
    /// <summary>Returns the error for an outcome that only keyed commands have; <see langword="null"/> for the others.</summary>
    public static ErrorReply? Of(in ApplyResult result) => result.Outcome switch
    {
        ApplyOutcome.KeyReused => new(ServerErrorKind.KeyReused,
            $"the idempotency key belongs to another command, which has been executed at index {result.RepeatOf}; this command "
                + "was not applied"),
        ApplyOutcome.SkippedKeyReused => new(ServerErrorKind.KeyReused,
            $"the idempotency key belongs to another command, which has been executed at index {result.RepeatOf} and has failed; "
                + "this command was not applied"),
        ApplyOutcome.ResultNotKept => new(ServerErrorKind.AlreadyApplied,
            $"the command was already applied at index {result.RepeatOf}, but its result was too large to keep: query the state"),
        ApplyOutcome.TooManyKeys => new(ServerErrorKind.Busy,
            "the table of idempotency keys is full: try again when keys have expired, or raise "
                + nameof(ServerOptions.IdempotencyKeysMax)),
        ApplyOutcome.CommandRefused => CommandGate.Refusal(Encoding.UTF8.GetString(result.Result.Span)),
        ApplyOutcome.CommandAwaitsUpgrade =>
            CommandGate.Refusal(Encoding.UTF8.GetString(result.Result.Span)) with { AwaitsUpgrade = true },
        _ => null,
    };
}
