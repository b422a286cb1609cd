using System.Globalization;

namespace RaftSim.Server;

// A recovery, or a restore into another cluster, continues a history without knowing how far it went. Clients still hold its
// indexes as fencing tokens, check-and-set indexes, watch positions and session ids. So one entry raises the indexes.
//
// Invariant: every client index and session id from a raise on is above all that any history gave out before it.
// 1. No client index exceeds the wall clock in microseconds: a raise goes exactly there, and a cluster commits fewer than a
//    million entries a second. So a raise also passes an earlier one that its log or archive lacks, which a fixed gap would
//    repeat. This needs correct dates. A date that is evidently wrong is refused.
// 2. If the known indexes are ahead of the clock, one of the dates was wrong. The raise then adds a fixed gap, and the operator
//    is told. It must not add the gap otherwise, because that would overtake the clock.
// 3. Servers agree. One process reads the clock, and the entry has the result. Whether session ids are client indexes is decided
//    when applying (ClusterState.IndexFloor), because a leader may propose an opening before it has applied the raise.
// 4. No server passes a raise without applying it. Releases up to 0.12.0 halt at the entry, refuse every later snapshot and
//    checkpoint (SnapshotMap), and are refused as peers. A log without a raise replays as it always has.
// 5. No leader after a recovery lacks the raise: see MembershipRecovery, and OfflineRecovery of the engine dotnext.

/// <summary>Chooses where client indexes continue after a history whose end is not known.</summary>
internal static class ClientIndexes
{
    private const ulong Gap = 1_000_000_000;

    // A clock that has lost its time shows an earlier year. Up to the last one, indexes stay far below 2^53, where JavaScript
    // begins to round them.
    private const int YearMin = 2020;
    private const int YearMax = 2111;

    /// <summary>Returns why indexes cannot be derived from a machine's date; <see langword="null"/> if they can.</summary>
    public static string? CheckDate(DateTimeOffset now, string machine) =>
        now.ToUniversalTime().Year is >= YearMin and <= YearMax
            ? null
            : $"the system date of {machine} is {Format(now)}, and fencing tokens are derived from it: "
                + "set the correct date, and try again";

    /// <summary>Returns an index that is taken to be above all that have followed <paramref name="known"/>.</summary>
    public static LogIndex AboveLost(LogIndex known, WallTime now) => IsAheadOfClock(known, now) ? known + Gap : IndexAt(now);

    /// <summary>Returns a warning if <see cref="AboveLost"/> cannot use the clock; otherwise <see langword="null"/>.</summary>
    public static string? WarnIfAheadOfClock(LogIndex known, WallTime now) => IsAheadOfClock(known, now)
        ? $"index {known} is ahead of the system date, {Format(now.ToDateTimeOffset())}, so that date or the one of an earlier "
            + "recovery or restore is wrong: fencing tokens rise by only a billion, and may repeat those of another such attempt"
        : null;

    /// <summary>Formats a date for an operator who has to check it.</summary>
    public static string Format(DateTimeOffset date) =>
        date.ToUniversalTime().ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);

    private static bool IsAheadOfClock(LogIndex known, WallTime now) => known >= IndexAt(now);

    private static LogIndex IndexAt(WallTime time) => new((ulong)time.UnixNanos / 1_000);
}
