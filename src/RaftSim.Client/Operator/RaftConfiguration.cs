namespace RaftSim.Client;

/// <summary>The Raft configuration: the cluster's peer set.</summary>
/// <param name="Servers">The servers.</param>
/// <param name="Index">The index of the log entry that contains this configuration.</param>
public sealed record RaftConfiguration(IReadOnlyList<RaftPeer> Servers, ulong Index)
{
    internal const string Path = "/v1/operator/raft/configuration";

    /// <summary>The Raft protocol version of each server, in the order of <see cref="Servers"/>.</summary>
    internal IReadOnlyList<string> Protocols { get; init; } = [];

    internal static string PathOfPeer(string id) => "/v1/operator/raft/peer?id=" + Uri.EscapeDataString(id);

    internal static RaftConfiguration Read(JsonFields json) =>
        new(json[nameof(Servers)].List(RaftPeer.Read), json[nameof(Index)].Number)
        {
            Protocols = json[nameof(Servers)].List(static server => server["RaftProtocol"].Text),
        };
}

/// <summary>A server in the Raft configuration.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Name">Its name with its region, such as <c>s1.global</c>.</param>
/// <param name="Address">Its Raft address.</param>
/// <param name="IsLeader">Whether it is the leader.</param>
/// <param name="IsVoter">Whether it is a voter.</param>
public sealed record RaftPeer(string Id, string Name, string Address, bool IsLeader, bool IsVoter)
{
    // The name is in the JSON field Node in the Raft configuration, and in Name in the health report.
    internal static RaftPeer Read(JsonFields json) => new(
        json["ID"].Text, json["Node"].Text + json[nameof(Name)].Text, json[nameof(Address)].Text, json["Leader"].Bool,
        json["Voter"].Bool);
}
