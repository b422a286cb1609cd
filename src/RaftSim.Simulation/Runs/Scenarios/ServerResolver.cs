using System.Globalization;

namespace RaftSim.Simulation.Scenarios;

/// <summary>
/// Resolves the WHO arguments of a scenario to servers: the leader, one server, a zone, a number of random servers, or all.
/// </summary>
/// <param name="cluster">The descriptions of the servers.</param>
/// <param name="initialCount">The number of servers at the start of the run.</param>
internal sealed class ServerResolver(ScenarioCluster cluster, int initialCount)
{
    /// <summary>The keyword for the current leader.</summary>
    public const string Leader = "leader";

    private const string Follower = "follower";
    private const string New = "new";
    private const string Any = "any";
    private const string AnyZone = "any-zone";
    private const string All = "all";
    private const string Voters = "voters";

    private static readonly string[] _reserved = [Leader, Follower, New, Any, AnyZone, All];

    private readonly int _count = initialCount + cluster.Added;

    /// <summary>Returns whether a word is reserved and thus cannot be the name of a server or zone.</summary>
    public static bool IsReserved(string word) => _reserved.Contains(word, StringComparer.Ordinal);

    /// <summary>All words that refer to servers.</summary>
    private IReadOnlyList<string> Choices =>
        [.. _reserved, .. Enumerable.Range(0, Math.Min(_count, 100)).Select(cluster.NameOf), .. Zones];

    private IEnumerable<string> Zones => Enumerable.Range(0, _count).Select(server => cluster.ZoneOf(server, initialCount))
        .Where(zone => zone.Length > 0).Distinct(StringComparer.Ordinal);

    /// <summary>
    /// Creates a function that resolves one server at execution time. Returns an error if the word refers to no server.
    /// </summary>
    public LineError? TryFind(string word, out Func<SimBackend, int> find)
    {
        int server = NumberOf(word);
        find = _ => server;
        if (word is Leader)
        {
            find = backend => backend.Leader ?? throw ScenarioVerb.Failure("there is no leader");
            return null;
        }

        if (word is Follower)
        {
            find = backend => backend.Script.PickRunning(1, server => server != backend.Leader) is [int one]
                ? one
                : throw ScenarioVerb.Failure("no follower is up");
            return null;
        }

        if (word is New)
        {
            find = backend =>
            {
                int last = Enumerable.Range(initialCount, cluster.Added).LastOrDefault(backend.IsPresent, -1);
                return last >= 0 ? last : throw ScenarioVerb.Failure("no server was added yet");
            };
            return cluster.Added > 0 ? null : new("no line adds a server, such as: at 10s add 1", word);
        }

        return server < 0 || server >= _count ? Unknown(word) : null;
    }

    /// <summary>
    /// Resolves several servers from server names, zone names, and <c>any N</c> or <c>any N voters</c>, which the seed chooses
    /// among the running servers.
    /// </summary>
    public LineError? TryFindAll(ReadOnlySpan<string> words, out Func<SimBackend, int[]> find)
    {
        List<Func<SimBackend, int[]>> parts = [];
        find = backend => [.. parts.SelectMany(part => part(backend)).Distinct()];
        for (int i = 0; i < words.Length; i++)
        {
            string word = words[i];
            if (word is Any)
            {
                string count = "";
                if (i + 1 < words.Length)
                {
                    i++;
                    count = words[i];
                }

                bool isNumber = int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out int number);
                if (!isNumber || number < 1 || number > _count)
                {
                    return new($"the number after 'any' must be from 1 to {_count}", words[i]);
                }

                bool areVoters = words[(i + 1)..] is [Voters, ..] && !CanResolve(Voters);
                if (areVoters)
                {
                    i++;
                }

                parts.Add(backend => backend.Script.PickRunning(number, server => !areVoters || HasVote(backend, server)));
            }
            else if (word is AnyZone && !Zones.Any())
            {
                return new("no server has a redundancy zone", word);
            }
            else if (word is AnyZone)
            {
                parts.Add(PickZone);
            }
            else if (word is All)
            {
                parts.Add(backend => [.. Enumerable.Range(0, backend.ServerCount).Where(backend.IsPresent)]);
            }
            else if (ZoneOf(word) is { } zone)
            {
                int[] servers = ServersIn(zone);
                parts.Add(backend => [.. servers.Where(backend.IsPresent)]);
            }
            else if (TryFind(word, out Func<SimBackend, int> one) is { } error)
            {
                return error;
            }
            else
            {
                parts.Add(backend => [one(backend)]);
            }
        }

        return null;
    }

    /// <summary>Returns whether a word refers to servers.</summary>
    public bool CanResolve(string word) => TryFindAll([word], out _) is null;

    private static bool HasVote(SimBackend backend, int server) =>
        (backend.RaftConfig ?? throw ScenarioVerb.Failure("there is no leader")).IsVoter(backend.IdOf(server));

    private string? ZoneOf(string word) =>
        Zones.FirstOrDefault(zone => string.Equals(zone, word, StringComparison.OrdinalIgnoreCase));

    private int[] PickZone(SimBackend backend) =>
        backend.Script.PickRunning(1, _ => true) is [int one] ? ServersIn(cluster.ZoneOf(one, initialCount)) : [];

    private int[] ServersIn(string zone) => [.. Enumerable.Range(0, _count).Where(server => IsIn(server, zone))];

    private bool IsIn(int server, string zone) =>
        string.Equals(cluster.ZoneOf(server, initialCount), zone, StringComparison.Ordinal);

    // An assigned name takes precedence over a number.
    private int NumberOf(string word)
    {
        for (int server = 0; server < cluster.Servers.Count; server++)
        {
            if (string.Equals(cluster.Servers[server].Name, word, StringComparison.OrdinalIgnoreCase))
            {
                return server;
            }
        }

        bool isNumber = Decision.TryParseServer(word.Replace('S', 's'), out int number);
        return isNumber && (number >= initialCount || cluster.At(number).Name.Length == 0) ? number : -1;
    }

    private LineError Unknown(string word)
    {
        bool isNumber = Decision.TryParseServer(word.Replace('S', 's'), out _);
        if (cluster.Servers.Any(server => server.Name.Length > 0))
        {
            return new($"there is no {word}: servers are {string.Join(", ", Enumerable.Range(0, _count).Select(cluster.NameOf))}",
                word, Choices);
        }

        string zones = string.Join(", ", Zones);
        string zoneHint = zones.Length > 0 ? $", or a zone: {zones}" : "";
        return isNumber
            ? new($"there is no {word}: servers are s0 to s{_count - 1}", word)
            : new($"'{word}' is not a server: use leader, or s0, s1 and so on{zoneHint}", word, Choices);
    }
}
