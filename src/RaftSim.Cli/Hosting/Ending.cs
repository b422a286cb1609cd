namespace RaftSim.Cli.Hosting;

/// <summary>Waits for the end of a command that runs until it is interrupted.</summary>
internal static class Ending
{
    /// <summary>Waits for the user's signal. If the servers end first, throws their exception.</summary>
    public static async Task WaitAsync(Task completion, CancellationToken interrupted)
    {
        try
        {
            await completion.WaitAsync(interrupted);
        }
        catch (OperationCanceledException) when (interrupted.IsCancellationRequested)
        {
            // This is the normal end.
        }
    }
}
