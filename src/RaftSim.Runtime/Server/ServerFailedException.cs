namespace RaftSim.Runtime;

/// <summary>
/// A server cannot start or cannot continue. The message is one human-readable line that names the value and the rule.
/// </summary>
public sealed class ServerFailedException : Exception
{
    /// <summary>Creates an exception with the reason.</summary>
    public ServerFailedException(string message) : base(message) { }

    /// <summary>Creates an exception with the reason and its cause.</summary>
    public ServerFailedException(string message, Exception inner) : base(message, inner) { }

    /// <summary>Creates an exception without a reason.</summary>
    public ServerFailedException() { }
}
