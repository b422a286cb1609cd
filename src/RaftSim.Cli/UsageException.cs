namespace RaftSim.Cli;

/// <summary>A command that cannot be executed as given. The message is the one line that the user reads.</summary>
public sealed class UsageException : Exception
{
    /// <summary>Creates an error. The message names the value and the rule.</summary>
    public UsageException(string message) : base(message) { }

    /// <summary>Creates an error with the underlying error. The message names the value and the rule.</summary>
    public UsageException(string message, Exception inner) : base(message, inner) { }

    /// <summary>Creates an error without an explanation.</summary>
    public UsageException() { }

    /// <summary>Whether the message is printed verbatim, without the "error: " prefix.</summary>
    public bool IsVerbatim { get; private init; }

    /// <summary>Creates an error that is printed verbatim, because other programs match its message.</summary>
    public static UsageException Verbatim(string message) => new(message) { IsVerbatim = true };
}
