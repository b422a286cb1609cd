using RaftSim.Runtime;

/// <summary>The leader job. It frees the seats that stay unpaid for a whole interval.</summary>
public sealed class Reaper(IRaftClient<SeatMachine> seats, TimeProvider time) : ILeaderJob
{
    public TimeSpan Interval { get; init; } = TimeSpan.FromMinutes(1);

    public async Task RunAsync(Tenure tenure, CancellationToken cancellationToken)
    {
        while (true)
        {
            Reservation[] reservations = await seats.QueryAsync(new ListReservations(), cancellationToken);
            await Task.Delay(Interval, time, cancellationToken);
            foreach (Reservation unpaid in reservations.Where(reservation => !reservation.IsPaid))
            {
                await seats.ApplyAsync(new Expire(unpaid.Seat, unpaid.Id), cancellationToken);
            }
        }
    }
}
