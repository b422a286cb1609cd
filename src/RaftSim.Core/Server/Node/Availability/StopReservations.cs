namespace RaftSim.Server;

/// <summary>
/// The servers that count as stopping because a check may let them stop. Every query has the reservations of its sender, and
/// every report those that its sender knows. A safe verdict needs reports from a quorum, and any two quorums overlap. So of two
/// concurrent checks, at least one sees the reservation of the other.
/// </summary>
internal sealed class StopReservations
{
    /// <summary>How long a reservation outlasts its check. The stop must begin within this time.</summary>
    public static readonly Duration Lifetime = Duration.Seconds(10);

    private readonly List<(CommandId Check, Reservation Reservation)> _local = [];
    private readonly List<(ServerId Sender, Reservation Reservation)> _remote = [];

    /// <summary>Makes or renews the reservation of a check on this server.</summary>
    public void Renew(CommandId check, IReadOnlyList<ServerId> servers, MonoTime now)
    {
        _local.RemoveAll(entry => entry.Check == check || entry.Reservation.Until <= now);
        _local.Add((check, new(servers, now + Lifetime)));
    }

    public void Release(CommandId check) => _local.RemoveAll(entry => entry.Check == check);

    /// <summary>Replaces the reservations of another server.</summary>
    public void RecordRemote(ServerId sender, IReadOnlyList<ServerId> servers, MonoTime now)
    {
        _remote.RemoveAll(entry => entry.Sender == sender || entry.Reservation.Until <= now);
        _remote.Add((sender, new(servers, now + Lifetime)));
    }

    /// <summary>Returns the servers that checks on this server have reserved.</summary>
    public SortedSet<ServerId> LocalAt(MonoTime now) => [.. _local.SelectMany(entry => entry.Reservation.ServersAt(now))];

    /// <summary>Returns the servers that any check has reserved.</summary>
    public SortedSet<ServerId> AllAt(MonoTime now) =>
        [.. LocalAt(now), .. _remote.SelectMany(entry => entry.Reservation.ServersAt(now))];

    private sealed record Reservation(IReadOnlyList<ServerId> Servers, MonoTime Until)
    {
        public IReadOnlyList<ServerId> ServersAt(MonoTime now) => now < Until ? Servers : [];
    }
}
