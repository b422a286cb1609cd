using RaftSim.Runtime;
using RaftSim.Server;

/// <summary>
/// The client code. It retries each command until the timeout, and applies it at most once. With a key, that also holds when its
/// caller retries, through any server.
/// </summary>
public sealed class BoxOffice(IRaftClient<SeatMachine> seats, IClientSession<SeatMachine> session, TimeProvider time)
{
    public async Task<bool> SendAsync(SeatCommand command, IdempotencyKey? key)
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromSeconds(3), time);
        return await (key is null ? session.ApplyAsync(command, timeout.Token) : seats.ApplyAsync(command, key, timeout.Token));
    }
}
