using RaftSim.Client;

namespace RaftSim.Cli.Api;

/// <summary>
/// Detects servers that have failed but are still reported as healthy. The leader fetches every server's stats every 2 s, and
/// reuses the previous stats of one that does not respond. A live server's stats change each time, even in an idle cluster.
/// </summary>
/// <param name="Unresponsive">IDs of followers whose stats showed no new contact between polls.</param>
/// <param name="IsComplete">Whether all other followers have shown that they are up.</param>
internal sealed record LivenessProbe(IReadOnlyList<string> Unresponsive, bool IsComplete)
{
    // Two stats fetches and their timeout, so that one slow response does not make a server suspect.
    private const int PollsMax = 50;

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _contactJitter = TimeSpan.FromSeconds(1);

    /// <summary>The result without a health report.</summary>
    public static LivenessProbe None { get; } = new([], IsComplete: false);

    /// <summary>Polls the health report until every follower has proved to be alive, for at most 5 s.</summary>
    /// <param name="readAfter">Fetches the report after a delay; returns null if there is no report.</param>
    public static async Task<LivenessProbe> RunAsync(Func<TimeSpan, Task<ClusterHealth?>> readAfter)
    {
        if (await readAfter(TimeSpan.Zero) is not { Servers.Count: > 0 } first)
        {
            return None;
        }

        ulong[] indexes = [.. first.Servers.Where(static one => one.Peer.IsVoter).Select(static one => one.LastIndex).Order()];
        ulong committed = indexes.ElementAtOrDefault((indexes.Length - 1) / 2);
        List<PeerHealth> unresponsive = [.. first.Servers.Where(static one => one is { Peer.IsLeader: false, Status: "alive" })];
        bool isRefreshed = false;
        for (int poll = 0; poll < PollsMax && unresponsive.Count > 0; poll++)
        {
            if (await readAfter(_pollInterval) is not { } next)
            {
                break;
            }

            TimeSpan elapsed = _pollInterval * (poll + 1);
            isRefreshed |= !next.Servers.ToHashSet().SetEquals(first.Servers);
            unresponsive.RemoveAll(before => next.Of(before.Peer.Id) is { } now && IsAlive(before, now, elapsed));
        }

        // A single report shows only which servers are behind.
        return new(
            [.. unresponsive.Where(one => isRefreshed || one.LastIndex < committed).Select(static one => one.Peer.Id)],
            isRefreshed || unresponsive.Count == 0);

        bool IsAlive(PeerHealth before, PeerHealth now, TimeSpan elapsed) =>
            now.LastIndex > before.LastIndex || (now.LastIndex >= committed && HasHeardFromLeader(before, now, elapsed));
    }

    // In RaftSim, the last contact of a dead server grows with each health check. However short their interval is, it has then
    // grown by at least half of the elapsed time.
    private static bool HasHeardFromLeader(PeerHealth before, PeerHealth now, TimeSpan elapsed)
    {
        TimeSpan? growth = now.LastContact - (before.LastContact ?? TimeSpan.Zero);
        return now.LastContact != before.LastContact && growth < _contactJitter && growth < elapsed / 4;
    }
}
