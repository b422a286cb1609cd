namespace RaftSim.Server;

/// <summary>
/// The servers that count as stopping because a check on this server may let them stop. A check reserves them before it queries
/// anyone. So of two concurrent checks, at least one sees the reservation of the other.
/// </summary>
internal sealed class StopReservations
{
    /// <summary>How long a reservation outlasts its check. The stop must begin within this time.</summary>
    public static readonly Duration Lifetime = Duration.Seconds(10);

    private readonly List<(CommandId Check, IReadOnlyList<ServerId> Servers, MonoTime Until)> _reservations = [];

    /// <summary>Makes or renews the reservation of a check.</summary>
    public void Renew(CommandId check, IReadOnlyList<ServerId> servers, MonoTime now)
    {
        _reservations.RemoveAll(reservation => reservation.Check == check || reservation.Until <= now);
        _reservations.Add((check, servers, now + Lifetime));
    }

    public void Release(CommandId check) => _reservations.RemoveAll(reservation => reservation.Check == check);

    public SortedSet<ServerId> ServersAt(MonoTime now) =>
        [.. _reservations.Where(reservation => now < reservation.Until).SelectMany(static reservation => reservation.Servers)];
}
