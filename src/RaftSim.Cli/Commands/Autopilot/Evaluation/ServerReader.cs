using RaftSim.Autopilot;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>
/// Reads what autopilot knows about servers. Names and structure are those of raft-autopilot's own JSON. A missing
/// value is zero, as in Go.
/// </summary>
internal static class ServerReader
{
    /// <summary>The states that the membership layer reports for a server.</summary>
    public static EnumNames<NodeStatus> Statuses { get; } = new(
        ("unknown", NodeStatus.Unknown), ("alive", NodeStatus.Alive), ("failed", NodeStatus.Failed), ("left", NodeStatus.Left),
        ("none", NodeStatus.Unknown));

    /// <summary>The roles of a server in Raft.</summary>
    public static EnumNames<RaftState> States { get; } = new(
        ("none", RaftState.None),
        ("leader", RaftState.Leader),
        ("voter", RaftState.Voter),
        ("non-voter", RaftState.NonVoter),
        ("staging", RaftState.Staging));

    /// <summary>The node types. An unknown type has no name.</summary>
    public static EnumNames<NodeType> Types { get; } = new(
        ("voter", NodeType.Voter),
        ("read-replica", NodeType.ReadReplica),
        ("zone-voter", NodeType.ZoneVoter),
        ("zone-standby", NodeType.ZoneStandby),
        ("zone-extra-voter", NodeType.ZoneExtraVoter));

    // Raft's own name is "Nonvoter", but commands that list servers print "non-voter".
    private static readonly EnumNames<RaftSuffrage> _suffrages = new(
        ("voter", RaftSuffrage.Voter),
        ("nonvoter", RaftSuffrage.NonVoter),
        ("non-voter", RaftSuffrage.NonVoter),
        ("staging", RaftSuffrage.Staging))
    {
        Comparison = StringComparison.OrdinalIgnoreCase,
    };

    /// <summary>Reads every server of a Raft configuration, in its order.</summary>
    public static IReadOnlyList<RaftServer> RaftServers(JsonInput servers)
    {
        var read = new List<RaftServer>();
        foreach (JsonInput server in servers.Items())
        {
            ServerId id = UniqueId(server["ID"], read.Select(other => other.Id));
            read.Add(new(id, new(server["Address"].AsString()), Suffrage(server["Suffrage"])));
        }

        return read;
    }

    /// <summary>Reads an id and rejects duplicates.</summary>
    public static ServerId UniqueId(JsonInput input, IEnumerable<ServerId> existing)
    {
        ServerId id = input.Required().AsServerId();
        return existing.Contains(id) ? throw input.Invalid("must not be listed twice") : id;
    }

    /// <summary>Reads the known members, ordered by id.</summary>
    public static IReadOnlyList<AutopilotServer> KnownServers(JsonInput servers) => ById(servers, Server);

    /// <summary>Reads the stats of all servers, ordered by id.</summary>
    public static IReadOnlyList<KeyValuePair<ServerId, ServerStats>> StatsById(JsonInput statsById) =>
        ById(statsById, (id, stats) => KeyValuePair.Create(id, Stats(stats)));

    /// <summary>Reads the stats of one server.</summary>
    public static ServerStats Stats(JsonInput stats)
    {
        // A server that has never heard from a leader reports "never".
        JsonInput contact = stats["LastContact"];
        bool isNever = contact.IsString && contact.AsString() is "never";
        return new(
            isNever ? new(-1) : contact.AsDuration(), new(stats["LastTerm"].AsUInt64()), new(stats["LastIndex"].AsUInt64()));
    }

    /// <summary>Reads a state; returns <see langword="null"/> if the input has none.</summary>
    public static AutopilotState? State(JsonInput state) => state.IsMissing ? null : new()
    {
        Healthy = state["Healthy"].AsBool(),
        FailureTolerance = state["FailureTolerance"].AsCount(),
        Leader = new(state["Leader"].AsString()),
        Voters = Ids(state["Voters"]),
        Servers = ById(state["Servers"], ServerState),
    };

    /// <summary>Reads ids in their order.</summary>
    public static IReadOnlyList<ServerId> Ids(JsonInput ids) => [.. ids.Items().Select(id => id.AsServerId())];

    /// <summary>Returns the map key of a server. If the entry has an id field, it must match the key.</summary>
    public static ServerId MatchingId(ServerId key, JsonInput id) =>
        id.IsMissing || id.AsServerId() == key ? key : throw id.Invalid("must be the id that it is listed under");

    private static AutopilotServerState ServerState(ServerId id, JsonInput server)
    {
        JsonInput health = server["Health"];
        return new()
        {
            Server = Server(id, server["Server"]),
            State = States.Read(server["State"]),
            Stats = Stats(server["Stats"]),
            Health = new(health["Healthy"].AsBool(), health["StableSince"].AsTime()),
        };
    }

    private static AutopilotServer Server(ServerId key, JsonInput server)
    {
        return new()
        {
            Id = MatchingId(key, server["ID"]),
            Name = server["Name"].AsString(),
            Address = new(server["Address"].AsString()),
            NodeStatus = Statuses.Read(server["NodeStatus"]),
            Version = server["Version"].AsString(),
            Meta = Tags(server["Meta"]),
            RaftVersion = server["RaftVersion"].AsCount(),
            IsLeader = server["IsLeader"].AsBool(),
            NodeType = Types.Read(server["NodeType"]),
        };
    }

    /// <summary>
    /// Reads tags. Go distinguishes missing tags (null) from an empty list, and so does this method: missing tags are
    /// the shared empty instance.
    /// </summary>
    public static IReadOnlyDictionary<string, string> Tags(JsonInput tags)
    {
        if (tags.IsMissing)
        {
            return SortedTags.Empty;
        }

        var read = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach ((string name, JsonInput value) in tags.Properties())
        {
            read[name] = value.AsString();
        }

        return read;
    }

    private static RaftSuffrage Suffrage(JsonInput suffrage)
    {
        if (!suffrage.IsNumber)
        {
            return _suffrages.Read(suffrage);
        }

        int number = suffrage.AsCount();
        return number <= (int)RaftSuffrage.Staging
            ? (RaftSuffrage)number
            : throw suffrage.Invalid("must be 0 (voter), 1 (nonvoter) or 2 (staging)");
    }

    /// <summary>Reads the value under each id of an object, ordered by id.</summary>
    /// <typeparam name="T">The type of the values.</typeparam>
    public static List<T> ById<T>(JsonInput map, Func<ServerId, JsonInput, T> read) =>
    [
        .. map.Properties()
            .Where(member => !member.Value.IsMissing)
            .Select(member => (Id: new ServerId(member.Name), member.Value))
            .OrderBy(member => member.Id)
            .Select(member => read(member.Id, member.Value)),
    ];
}
