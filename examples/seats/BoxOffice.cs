using RaftSim.Runtime;

/// <summary>The client code. Its session retries each command until the timeout, and applies it at most once.</summary>
public sealed class BoxOffice(IClientSession<SeatMachine> seats, TimeProvider time)
{
    public async Task<bool> SendAsync(SeatCommand command)
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromSeconds(3), time);
        return await seats.ApplyAsync(command, timeout.Token);
    }
}
