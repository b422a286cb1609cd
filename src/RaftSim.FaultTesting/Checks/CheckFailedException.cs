namespace RaftSim.Testing;

/// <summary>A built-in check of a fault test has failed.</summary>
internal sealed class CheckFailedException(string message) : Exception(message)
{
    public static void ThrowIf(string? violation)
    {
        if (violation is not null)
        {
            throw new CheckFailedException(violation);
        }
    }
}
