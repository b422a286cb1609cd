namespace RaftSim.Testing;

/// <summary>One of the checks that every run makes has failed.</summary>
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
