namespace RaftSim.Client;

/// <summary>The servers that one server knows, in all regions.</summary>
/// <param name="ServerName">The name of that server.</param>
/// <param name="ServerRegion">Its region.</param>
/// <param name="Members">The servers.</param>
internal sealed record AgentMembers(string ServerName, string ServerRegion, IReadOnlyList<ClusterMember> Members)
{
    public const string Path = "/v1/agent/members";

    /// <summary>Why that server, or one that it refuses, is outside its cluster. Nomad gives no reasons.</summary>
    public IReadOnlyList<JsonFields> Reasons { get; init; } = [];

    /// <summary>The skip that servers wait for, which is usually missing.</summary>
    public JsonFields PendingSkip { get; init; } = JsonFields.None;

    public static AgentMembers Read(JsonFields json) => new(
        json[nameof(ServerName)].Text, json[nameof(ServerRegion)].Text,
        json[nameof(Members)].List(static member => new ClusterMember(member)))
    {
        Reasons = json[nameof(Reasons)].Items,
        PendingSkip = json[nameof(PendingSkip)],
    };
}

/// <summary>One server in the member list.</summary>
internal sealed class ClusterMember(JsonFields json)
{
    /// <summary>Its name with its region.</summary>
    public string Name => json[nameof(Name)].Text;

    public string Status => json[nameof(Status)].Text;

    public string Host => json["Addr"].Text;

    /// <summary>The port at which other servers join it.</summary>
    public string Port => json[nameof(Port)].Text;

    public string Protocol => json["ProtocolCur"].Text;

    /// <summary>The version of its state machine; <see langword="null"/> if it is not known.</summary>
    public ulong? CodeVersion => json[nameof(CodeVersion)] is { Exists: true } version ? version.Number : null;

    public IReadOnlyDictionary<string, string> Tags { get; } = json[nameof(Tags)].ToMap();

    public string JoinAddress => Combine(Host, Port);

    public string RaftAddress => Combine(Tags.GetValueOrDefault("rpc_addr", Host), Tag("port"));

    /// <summary>Returns a tag; empty if it is missing.</summary>
    public string Tag(string name) => Tags.GetValueOrDefault(name, "");

    // Port 0 marks an address of a custom transport that is not HOST:PORT.
    private static string Combine(string host, string port) => port switch
    {
        "0" => host,
        _ => host.Contains(':', StringComparison.Ordinal) ? $"[{host}]:{port}" : $"{host}:{port}",
    };
}
