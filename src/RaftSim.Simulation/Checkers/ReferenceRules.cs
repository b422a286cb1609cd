using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// An independent reimplementation of the documented rules that several checkers use: a checker that called the code under
/// test would share its bugs. The health rules are in <see cref="HealthRules"/>. Source: docs/reference/AUTOPILOT.md;
/// dissertation §3.4.
/// </summary>
internal static class ReferenceRules
{
    private const string ZoneTag = "ap_zone";
    private const string VersionTag = "ap_version";
    private const string PriorityTag = "ap_priority";
    private const string PruneDelayTag = "ap_prune_delay";
    private const string ReadReplicaTag = "nonvoter";
    private const int CustomNumbersMax = 3;

    /// <summary>Whether a log that ends at the given position is at least as up-to-date as a server's log (§3.6.1).</summary>
    public static bool IsUpToDate(in LogPosition last, in RaftStatus now) => last.Term > now.LastTerm
        || (last.Term == now.LastTerm && last.Index >= now.LastIndex);

    /// <summary>Returns the smallest number of votes that is a majority of a configuration's voters.</summary>
    public static int Majority(Configuration configuration) => Majority(VoterCount(configuration));

    /// <summary>Counts the voters of a configuration.</summary>
    public static int VoterCount(Configuration configuration)
    {
        int voters = 0;
        foreach (ConfiguredServer server in configuration.Servers)
        {
            if (server.Suffrage == Suffrage.Voter)
            {
                voters++;
            }
        }

        return voters;
    }

    /// <summary>Returns the smallest number of votes that is a majority.</summary>
    public static int Majority(int voters) => (voters / 2) + 1;

    /// <summary>
    /// Returns how many voters give the same failure tolerance as <paramref name="voters"/>: an even count tolerates no more
    /// failures than the odd count below it.
    /// </summary>
    public static int VotersNeeded(int voters) => voters > 3 && voters % 2 == 0 ? voters - 1 : voters;

    /// <summary>Returns whether a request is not idempotent, so that a server must not retry it automatically.</summary>
    public static bool IsNonIdempotent(ServerRequest request) => request is ProposeRequest { Session: null } or OpenSessionRequest
        or SetAutopilotConfigRequest or RemoveServerRequest or TransferLeadershipRequest or RestoreSnapshotRequest
        or WriteRecordsRequest;

    /// <summary>
    /// Returns whether an operator's request identifies a server: by its id if one is given, otherwise by its address.
    /// </summary>
    public static bool IsIdentifiedBy(in ConfiguredServer server, string? id, string? address) =>
        id is null ? server.Address.IsSameAs(new ServerAddress(address ?? "")) : server.Id == new ServerId(id);

    /// <summary>Returns whether a server has a vote, as its autopilot sees it: leaders and voters do.</summary>
    public static bool IsVoter(AutopilotServerState server) => server.State is RaftState.Leader or RaftState.Voter;

    /// <summary>Returns whether a server's tags make it a read replica.</summary>
    public static bool IsReadReplica(IReadOnlyDictionary<string, string> tags) =>
        TagOf(tags, ReadReplicaTag) is "1" || (bool.TryParse(TagOf(tags, ReadReplicaTag), out bool isSet) && isSet);

    /// <summary>Returns whether a server's tags name a redundancy zone, even if zones are off.</summary>
    public static bool HasZone(IReadOnlyDictionary<string, string> tags) => TagOf(tags, ZoneTag) is not null;

    /// <summary>Returns the redundancy zone of a server; empty if it has none, or if zones are off.</summary>
    public static string ZoneOf(IReadOnlyDictionary<string, string> tags, AutopilotConfig config) =>
        config.EnableRedundancyZones ? TagOf(tags, ZoneTag) ?? "" : "";

    /// <summary>Returns the version tag of a server, valid or not; <see langword="null"/> if it has none.</summary>
    public static string? CustomVersionOf(IReadOnlyDictionary<string, string> tags) => TagOf(tags, VersionTag);

    public static int PriorityOf(IReadOnlyDictionary<string, string> tags) =>
        int.TryParse(TagOf(tags, PriorityTag), CultureInfo.InvariantCulture, out int priority) ? priority : 0;

    public static Duration PruneDelayOf(IReadOnlyDictionary<string, string> tags) =>
        TagOf(tags, PruneDelayTag) is { } text && Duration.TryParse(text, out Duration delay, out _) ? delay : Duration.Zero;

    /// <summary>
    /// Returns the version that decides upgrades: with custom upgrades a tag of one to three numbers, otherwise the
    /// build version.
    /// </summary>
    public static string VersionOf(string build, IReadOnlyDictionary<string, string> tags, AutopilotConfig config) =>
        config.EnableCustomUpgrades && CustomVersionOf(tags) is { } custom && IsCustom(custom) ? custom : build;

    /// <summary>
    /// Compares two versions by semver.org, point 11. The result is below 0 if the first one is older, above 0 if it is
    /// newer, and 0 if they are equal. Missing numbers count as 0, and an invalid version is older than any valid one.
    /// </summary>
    public static int CompareVersions(string left, string right)
    {
        if (string.Equals(left, right, StringComparison.Ordinal))
        {
            return 0;
        }

        (ulong[] numbers, string[] labels) = Parse(left);
        (ulong[] otherNumbers, string[] otherLabels) = Parse(right);
        if (numbers.Length == 0 || otherNumbers.Length == 0)
        {
            return Math.Sign(numbers.Length - otherNumbers.Length);
        }

        int length = Math.Max(numbers.Length, otherNumbers.Length);
        int order = CompareSequences(
            Padded(numbers, length), Padded(otherNumbers, length), static (one, other) => one.CompareTo(other));
        if (order != 0)
        {
            return order;
        }

        // 1.0.0-beta comes before 1.0.0.
        return labels.Length == 0 || otherLabels.Length == 0
            ? Math.Sign(otherLabels.Length - labels.Length)
            : CompareSequences(labels, otherLabels, CompareLabels);
    }

    private static string? TagOf(IReadOnlyDictionary<string, string> tags, string name) =>
        tags.TryGetValue(name, out string? value) ? value : null;

    private static bool IsCustom(string text) =>
        text.Split('.') is { Length: <= CustomNumbersMax } parts
            && Array.TrueForAll(parts, static part => ParseNumber(part) is not null);

    // Returns the numbers and the pre-release labels of a version; no numbers if the version is invalid.
    private static (ulong[] Numbers, string[] Labels) Parse(string version)
    {
        string plain = (version.StartsWith('v') ? version[1..] : version).Split('+')[0];
        string[] halves = plain.Split('-', 2);
        ulong?[] numbers = [.. halves[0].Split('.').Select(ParseNumber)];
        string[] labels = halves.Length == 1 ? [] : halves[1].Split('.');
        return numbers.Contains(null) || labels.Contains("") ? ([], []) : ([.. numbers.OfType<ulong>()], labels);
    }

    private static ulong[] Padded(ulong[] numbers, int length) =>
        [.. numbers, .. Enumerable.Repeat(0UL, length - numbers.Length)];

    // The first difference decides. Without one, the longer list comes later.
    private static int CompareSequences<T>(T[] left, T[] right, Comparison<T> compare)
    {
        int difference = left.Zip(right, (one, other) => compare(one, other)).FirstOrDefault(order => order != 0);
        return difference != 0 ? difference : Math.Sign(left.Length - right.Length);
    }

    // Compares numbers by value, and sorts them before alphanumeric labels.
    private static int CompareLabels(string left, string right) => (ParseNumber(left), ParseNumber(right)) switch
    {
        ({ } one, { } other) => one.CompareTo(other),
        ({ }, null) => -1,
        (null, { }) => 1,
        _ => string.CompareOrdinal(left, right),
    };

    private static ulong? ParseNumber(string text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) ? number : null;
}
