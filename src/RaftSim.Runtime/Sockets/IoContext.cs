namespace RaftSim.Runtime;

/// <summary>Where connections run, and the clocks that stand still while they cannot.</summary>
/// <param name="Loop">The event loop of outgoing connections; <see langword="null"/> for the thread pool.</param>
/// <param name="Listening">The clock for keepalives.</param>
/// <param name="Time">The clock for other timeouts: <paramref name="Listening"/>, unless the transport was given one.</param>
internal sealed record IoContext(EventLoop? Loop, ListeningTime Listening, TimeProvider Time)
{
    /// <summary>Queues an async method.</summary>
    public async Task RunAsync(Func<Task> work)
    {
        if (Loop is null)
        {
            await Task.Run(work).ConfigureAwait(false);
            return;
        }

        await Loop.SwitchTo();
        await work().ConfigureAwait(false);
    }
}
