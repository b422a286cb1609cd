namespace RaftSim.Cli.Hosting;

/// <summary>Waits for the shutdown of a command that runs until it is interrupted.</summary>
internal static class ShutdownWait
{
    /// <summary>Waits for an interrupt signal. If the servers fail first, rethrows their exception.</summary>
    public static async Task WaitAsync(Task completion, CancellationToken interrupted)
    {
        try
        {
            await completion.WaitAsync(interrupted);
        }
        catch (OperationCanceledException) when (interrupted.IsCancellationRequested)
        {
            // Normal shutdown.
        }
    }
}
