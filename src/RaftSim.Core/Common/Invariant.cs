using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace RaftSim;

/// <summary>
/// Thrown when an invariant is violated, so that the state can no longer be trusted. The host treats it as fatal; in the
/// simulator it fails the seed.
/// </summary>
internal sealed class InvariantException : Exception
{
    /// <summary>Creates an exception that names the broken invariant.</summary>
    public InvariantException(string message) : base(message) { }

    /// <summary>Creates an exception that names the broken invariant and the error that revealed it.</summary>
    public InvariantException(string message, Exception inner) : base(message, inner) { }

    /// <summary>Creates an exception that does not name the invariant.</summary>
    public InvariantException() { }
}

/// <summary>Assertions that stay enabled in Release builds.</summary>
internal static class Invariant
{
    /// <summary>Throws <see cref="InvariantException"/> when <paramref name="condition"/> does not hold.</summary>
    public static void Require(
        [DoesNotReturnIf(false)] bool condition, [CallerArgumentExpression(nameof(condition))] string message = "")
    {
        if (!condition)
        {
            Fail(message);
        }
    }

    [DoesNotReturn]
    private static void Fail(string message) => throw new InvariantException(message);
}
