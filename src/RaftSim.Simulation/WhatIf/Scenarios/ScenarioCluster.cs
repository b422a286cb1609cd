using System.Collections.ObjectModel;
using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Scenarios;

/// <summary>
/// The description of a scenario's cluster: its servers, those that are added later, and the autopilot settings.
/// </summary>
internal sealed record ScenarioCluster
{
    /// <summary>A cluster with default servers and settings.</summary>
    public static ScenarioCluster Plain { get; } = new();

    /// <summary>The product that the servers run.</summary>
    public Product Product { get; init; }

    /// <summary>The timeouts of every server.</summary>
    public ScenarioTiming Timing { get; init; } = ScenarioTiming.Default;

    /// <summary>The leader when the scenario's clock starts; null if the seed decides.</summary>
    public int? Leader { get; init; }

    /// <summary>The servers that the scenario describes, by number. All others have the defaults.</summary>
    public IReadOnlyList<ScenarioServer> Servers { get; init; } = [];

    /// <summary>The number of zones over which the servers are distributed round-robin; 0 for no zones.</summary>
    public int Zones { get; init; }

    /// <summary>The number of servers that are added during the run. They have the highest numbers.</summary>
    public int Added { get; init; }

    /// <summary>The autopilot settings that the scenario specifies; null for the defaults.</summary>
    public AutopilotConfig? Settings { get; init; }

    /// <summary>
    /// The names of the explicitly specified settings. Zones and upgrade versions of servers enable the settings that they need,
    /// unless those are specified explicitly.
    /// </summary>
    public IReadOnlyList<string> Named { get; init; } = [];

    /// <summary>Whether the scenario describes neither servers nor settings.</summary>
    public bool IsPlain => Servers.Count == 0 && Zones == 0 && Added == 0 && Settings is null
        && Timing == ScenarioTiming.Default;

    /// <summary>
    /// Whether the scenario lists the non-voters. If so, every other server is a voter unless it is a read replica.
    /// </summary>
    public bool ListsVotes => Servers.Any(static server => server.Waiting is not null);

    /// <summary>
    /// Whether the scenario describes the cluster's state at one point in time. Autopilot changes nothing before that time.
    /// </summary>
    public bool IsSnapshot => Leader is not null || ListsVotes || Servers.Any(static server => server.HasJustDied);

    /// <summary>The settings that the first leader writes.</summary>
    public AutopilotConfig Config
    {
        get
        {
            AutopilotConfig config = Settings ?? AutopilotConfig.Default;
            bool hasZones = Zones > 0 || Servers.Any(server => server.Zone.Length > 0);
            bool hasVersions = Servers.Any(server => server.UpgradeVersion.Length > 0);
            return config with
            {
                EnableRedundancyZones = config.EnableRedundancyZones
                    || (hasZones && !IsNamed(nameof(config.EnableRedundancyZones))),
                EnableCustomUpgrades = config.EnableCustomUpgrades
                    || (hasVersions && !IsNamed(nameof(config.EnableCustomUpgrades))),
            };
        }
    }

    /// <summary>A version that is newer than that of every initial server.</summary>
    public string NewerThan(int founders)
    {
        int newest = Enumerable.Range(0, founders).Max(server => MajorOf(At(server).Version));
        return string.Create(CultureInfo.InvariantCulture, $"{newest + 1}.0.0");
    }

    /// <summary>Returns the description of a server.</summary>
    public ScenarioServer At(int server) => server < Servers.Count ? Servers[server] : new();

    /// <summary>Returns a copy of the cluster with another description of one server.</summary>
    public ScenarioCluster With(int server, Func<ScenarioServer, ScenarioServer> change)
    {
        ScenarioServer[] servers = [.. Enumerable.Range(0, Math.Max(Servers.Count, server + 1)).Select(At)];
        servers[server] = change(servers[server]);
        return this with { Servers = servers };
    }

    /// <summary>Returns the name of a server for messages.</summary>
    public string NameOf(int server) =>
        At(server).Name is { Length: > 0 } name ? name : string.Create(CultureInfo.InvariantCulture, $"s{server}");

    /// <summary>
    /// Returns the description of a server that is added without one. It gets the most common versions among the initial servers.
    /// If these have names, it gets the next unused name in their pattern.
    /// </summary>
    public ScenarioServer Newcomer(int server, int founders)
    {
        ScenarioServer[] first = [.. Enumerable.Range(0, founders).Select(At)];
        return new()
        {
            Name = Array.Exists(first, static one => one.Name.Length > 0) ? NameAfter(server) : "",
            Version = MostCommon(first.Select(static one => one.Version)),
            UpgradeVersion = MostCommon(first.Select(static one => one.UpgradeVersion)),
        };

        static string MostCommon(IEnumerable<string> versions) =>
            versions.GroupBy(static version => version, StringComparer.Ordinal).MaxBy(static group => group.Count())!.Key;
    }

    private string NameAfter(int server)
    {
        // In names such as node-3.dc1, the sequence number precedes the common suffix.
        string name = NameOf(server - 1);
        int dot = name.IndexOf('.', StringComparison.Ordinal);
        string ending = dot > 0 && NameOf(0).EndsWith(name[dot..], StringComparison.Ordinal) ? name[dot..] : "";
        string last = name[..^ending.Length];
        string stem = last.TrimEnd("0123456789".ToCharArray());
        string format = new('0', last.Length - stem.Length);
        if (!int.TryParse(last.AsSpan(stem.Length), NumberStyles.None, CultureInfo.InvariantCulture, out int number))
        {
            (stem, format, number, ending) = ("s", "0", server - 1, "");
        }

        string[] taken = [.. Enumerable.Range(0, server).Select(NameOf)];
        return Enumerable.Range(1, server + 1)
            .Select(step => stem + ((long)number + step).ToString(format, CultureInfo.InvariantCulture) + ending)
            .First(next => !taken.Contains(next, StringComparer.OrdinalIgnoreCase));
    }

    /// <summary>Returns the zone of a server. Servers that are added later start with the first zone again.</summary>
    public string ZoneOf(int server, int founders)
    {
        int place = server < founders ? server : server - founders;
        string spread = Zones == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"z{place % Zones}");
        return At(server).Zone is { Length: > 0 } zone ? zone : spread;
    }

    /// <summary>Returns the options of a world with this number of servers, including those that are added later.</summary>
    public SimOptions Options(int servers) => IsPlain
        ? new()
        : new()
        {
            Configure = (server, options) => Enlist(server, servers - Added, Configure(server, servers - Added, options)),
            Newcomers = Added,
            NewcomersJoin = Added > 0 || ListsVotes,
        };

    private static int MajorOf(string version)
    {
        int dot = version.IndexOf('.', StringComparison.Ordinal);
        string major = (dot < 0 ? version : version[..dot]).TrimStart('v');
        return int.TryParse(major, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number < int.MaxValue
            ? number
            : 0;
    }

    private bool IsNamed(int server, string name) => string.Equals(NameOf(server), name, StringComparison.Ordinal);

    private bool IsNamed(string setting) => Named.Contains(setting, StringComparer.Ordinal);

    private ServerOptions Configure(int server, int founders, ServerOptions options) => Timing.ApplyTo(options) with
    {
        Version = At(server).Version is { Length: > 0 } version ? version : options.Version,
        Meta = TagsOf(server, founders) is { Count: > 0 } tags ? tags : options.Meta,
        InitialAutopilot = Config,
    };

    // The voters form the cluster, and the non-voters join it.
    private ServerOptions Enlist(int server, int founders, ServerOptions options)
    {
        if (!ListsVotes || server >= founders)
        {
            return options;
        }

        ListedPeer[] voters = [.. options.Peers.Where((_, peer) => At(peer).Votes)];
        return At(server).Votes
            ? options with { Peers = voters }
            : options with { Peers = [options.Peers[server]], Join = [.. voters.Select(static voter => voter.Address)] };
    }

    /// <summary>Returns the tags from which autopilot reads a server's zone, upgrade version and non-voter flag.</summary>
    public IReadOnlyDictionary<string, string> TagsOf(int server, int founders)
    {
        ScenarioServer one = At(server);
        SortedDictionary<string, string> tags = new(StringComparer.Ordinal);
        AddTag(ServerTraits.ZoneTag, ZoneOf(server, founders));
        AddTag(ServerTraits.VersionTag, one.UpgradeVersion);
        AddTag(ServerTraits.NonVoterTag, one.IsReplica ? "1" : "");
        return new ReadOnlyDictionary<string, string>(tags);

        void AddTag(string name, string value)
        {
            if (value.Length > 0)
            {
                tags[name] = value;
            }
        }
    }

    /// <summary>
    /// Returns the lines that describe the cluster. Servers that are added later are described by the lines that add
    /// them.
    /// </summary>
    public IEnumerable<string> Write(int founders)
    {
        if (Zones > 0)
        {
            yield return string.Create(CultureInfo.InvariantCulture, $"zones {Zones}");
        }

        if (Product != Product.RaftSim)
        {
            yield return $"product {Product.Word()}";
        }

        if (Timing.Write(Product) is { Length: > 0 } timing)
        {
            yield return $"timing {timing}";
        }

        // Numbers are valid until the lines below assign names.
        string[] names = ListedNames(founders) ?? [.. Enumerable.Range(0, founders).Select(Plain.NameOf)];
        foreach ((int number, ScenarioServer server) in Servers.Take(founders).Index())
        {
            string who = names[number];
            (bool IsSo, string Line)[] traits =
            [
                (server.Zone.Length > 0, $"zone {server.Zone} {who}"),
                (server.Version.Length > 0, $"version {server.Version} {who}"),
                (server.UpgradeVersion.Length > 0, $"upgrade-version {server.UpgradeVersion} {who}"),
                (server.IsReplica, $"replica {who}"),
                (server.IsDown, $"down {who}"),
                (server.HasJustDied, $"just-died {who}"),
                (server.Waiting == Duration.Zero, $"waiting {who}"),
                (server.Waiting > Duration.Zero, $"waiting {who} healthy {server.Waiting}"),
            ];
            foreach ((_, string line) in traits.Where(static trait => trait.IsSo))
            {
                yield return line;
            }
        }

        if (Leader is int leader)
        {
            yield return $"leads {names[leader]}";
        }

        foreach (int number in Enumerable.Range(0, founders).Where(number => !IsNamed(number, names[number])))
        {
            yield return $"name {NameOf(number)} {names[number]}";
        }

        if (Settings is not null)
        {
            yield return $"autopilot {ScenarioSettings.Write(Config)}";
        }
    }

    /// <summary>The names for the line <c>servers NAME...</c>; null if there are none, or that line cannot give them.</summary>
    public string[]? ListedNames(int founders)
    {
        string[] names = [.. Enumerable.Range(0, founders).Select(NameOf)];
        bool canList = founders > 1 && names.Distinct(StringComparer.OrdinalIgnoreCase).Count() == founders
            && !Array.Exists(names, static name => name.All(char.IsAsciiDigit));
        return canList && Servers.Take(founders).Any(static server => server.Name.Length > 0) ? names : null;
    }
}
