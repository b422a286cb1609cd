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
    public static ScenarioCluster Default { get; } = new();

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
    public IReadOnlyList<string> ExplicitSettings { get; init; } = [];

    /// <summary>Whether the scenario describes neither servers nor settings.</summary>
    public bool IsDefault => Servers.Count == 0 && Zones == 0 && Added == 0 && Settings is null
        && Timing == ScenarioTiming.Default;

    /// <summary>
    /// Whether the scenario lists the non-voters. If so, every other server is a voter unless it is a read replica.
    /// </summary>
    public bool ListsNonVoters => Servers.Any(static server => server.NonVoterHealthyFor is not null);

    /// <summary>
    /// Whether the scenario describes an initial cluster state, which holds at a given time. Autopilot changes nothing before
    /// that time.
    /// </summary>
    public bool HasInitialState => Leader is not null || ListsNonVoters || Servers.Any(static server => server.HasJustFailed);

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
                    || (hasZones && !IsSpecified(nameof(config.EnableRedundancyZones))),
                EnableCustomUpgrades = config.EnableCustomUpgrades
                    || (hasVersions && !IsSpecified(nameof(config.EnableCustomUpgrades))),
            };
        }
    }

    /// <summary>A version that is newer than that of every initial server.</summary>
    public string NewerThan(int initialCount)
    {
        int newest = Enumerable.Range(0, initialCount).Max(server => MajorOf(At(server).Version));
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
    public ScenarioServer JoiningServer(int server, int initialCount)
    {
        ScenarioServer[] first = [.. Enumerable.Range(0, initialCount).Select(At)];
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
        string suffix = dot > 0 && NameOf(0).EndsWith(name[dot..], StringComparison.Ordinal) ? name[dot..] : "";
        string last = name[..^suffix.Length];
        string stem = last.TrimEnd("0123456789".ToCharArray());
        string format = new('0', last.Length - stem.Length);
        if (!int.TryParse(last.AsSpan(stem.Length), NumberStyles.None, CultureInfo.InvariantCulture, out int number))
        {
            stem = "s";
            format = "0";
            number = server - 1;
            suffix = "";
        }

        string[] taken = [.. Enumerable.Range(0, server).Select(NameOf)];
        return Enumerable.Range(1, server + 1)
            .Select(step => stem + ((long)number + step).ToString(format, CultureInfo.InvariantCulture) + suffix)
            .First(next => !taken.Contains(next, StringComparer.OrdinalIgnoreCase));
    }

    /// <summary>Returns the zone of a server. Servers that are added later start with the first zone again.</summary>
    public string ZoneOf(int server, int initialCount)
    {
        int index = server < initialCount ? server : server - initialCount;
        string defaultZone = Zones == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"z{index % Zones}");
        return At(server).Zone is { Length: > 0 } zone ? zone : defaultZone;
    }

    /// <summary>Returns the options of a world with this number of servers, including those that are added later.</summary>
    public SimOptions Options(int servers) => IsDefault
        ? new()
        : new()
        {
            Configure = (server, options) => AssignPeers(server, servers - Added, Configure(server, servers - Added, options)),
            Newcomers = Added,
            NewcomersJoin = Added > 0 || ListsNonVoters,
        };

    private static int MajorOf(string version)
    {
        int dot = version.IndexOf('.', StringComparison.Ordinal);
        string major = (dot < 0 ? version : version[..dot]).TrimStart('v');
        return int.TryParse(major, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number < int.MaxValue
            ? number
            : 0;
    }

    private bool IsSpecified(int server, string name) => string.Equals(NameOf(server), name, StringComparison.Ordinal);

    private bool IsSpecified(string setting) => ExplicitSettings.Contains(setting, StringComparer.Ordinal);

    private ServerOptions Configure(int server, int initialCount, ServerOptions options) => Timing.ApplyTo(options) with
    {
        Version = At(server).Version is { Length: > 0 } version ? version : options.Version,
        Meta = TagsOf(server, initialCount) is { Count: > 0 } tags ? tags : options.Meta,
        InitialAutopilot = Config,
        BootstrapsWithoutVoter = true,
    };

    // The voters bootstrap the cluster, and the non-voters join it.
    private ServerOptions AssignPeers(int server, int initialCount, ServerOptions options)
    {
        if (!ListsNonVoters || server >= initialCount)
        {
            return options;
        }

        ListedPeer[] voters = [.. options.Peers.Where((_, peer) => At(peer).IsVoter)];
        return At(server).IsVoter
            ? options with { Peers = voters }
            : options with { Peers = [options.Peers[server]], Join = [.. voters.Select(static voter => voter.Address)] };
    }

    /// <summary>Returns the tags of a server that autopilot reads.</summary>
    public IReadOnlyDictionary<string, string> TagsOf(int server, int initialCount)
    {
        ScenarioServer one = At(server);
        SortedDictionary<string, string> tags = new(StringComparer.Ordinal);
        AddTag(ServerTraits.ZoneTag, ZoneOf(server, initialCount));
        AddTag(ServerTraits.VersionTag, one.UpgradeVersion);
        AddTag(ServerTraits.NonVoterTag, one.IsReplica ? "1" : "");
        AddTag(ServerTraits.PriorityTag, one.LeaderPriority != 0 ? FormattableString.Invariant($"{one.LeaderPriority}") : "");
        AddTag(ServerTraits.PruneDelayTag, Timing.PruneDelay > Duration.Zero ? $"{Timing.PruneDelay}" : "");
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
    public IEnumerable<string> Format(int initialCount)
    {
        if (Zones > 0)
        {
            yield return string.Create(CultureInfo.InvariantCulture, $"zones {Zones}");
        }

        if (Product != Product.RaftSim)
        {
            yield return $"product {Product.Keyword()}";
        }

        if (Timing.Format(Product) is { Length: > 0 } timing)
        {
            yield return $"timing {timing}";
        }

        // Numbers are valid until the lines below assign names.
        string[] names = ListedNames(initialCount) ?? [.. Enumerable.Range(0, initialCount).Select(Default.NameOf)];
        foreach ((int number, ScenarioServer server) in Servers.Take(initialCount).Index())
        {
            string name = names[number];
            (bool Applies, string Line)[] traits =
            [
                (server.Zone.Length > 0, $"zone {server.Zone} {name}"),
                (server.Version.Length > 0, $"version {server.Version} {name}"),
                (server.UpgradeVersion.Length > 0, $"upgrade-version {server.UpgradeVersion} {name}"),
                (server.LeaderPriority != 0 && Product == Product.RaftSim,
                    FormattableString.Invariant($"leader-priority {server.LeaderPriority} {name}")),
                (server.IsReplica, $"replica {name}"),
                (server.IsDown, $"down {name}"),
                (server.HasJustFailed, $"just-died {name}"),
                (server.NonVoterHealthyFor == Duration.Zero, $"waiting {name}"),
                (server.NonVoterHealthyFor > Duration.Zero, $"waiting {name} healthy {server.NonVoterHealthyFor}"),
            ];
            foreach ((_, string line) in traits.Where(static trait => trait.Applies))
            {
                yield return line;
            }
        }

        if (Leader is int leader)
        {
            yield return $"leads {names[leader]}";
        }

        foreach (int number in Enumerable.Range(0, initialCount).Where(number => !IsSpecified(number, names[number])))
        {
            yield return $"name {NameOf(number)} {names[number]}";
        }

        if (Settings is not null)
        {
            yield return $"autopilot {ScenarioSettings.Format(Config)}";
        }
    }

    /// <summary>The names for the line <c>servers NAME...</c>; null if there are none, or that line cannot give them.</summary>
    public string[]? ListedNames(int initialCount)
    {
        string[] names = [.. Enumerable.Range(0, initialCount).Select(NameOf)];
        bool canList = initialCount > 1 && names.Distinct(StringComparer.OrdinalIgnoreCase).Count() == initialCount
            && !Array.Exists(names, static name => name.All(char.IsAsciiDigit));
        return canList && Servers.Take(initialCount).Any(static server => server.Name.Length > 0) ? names : null;
    }
}
