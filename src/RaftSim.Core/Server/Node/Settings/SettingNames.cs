namespace RaftSim.Server;

/// <summary>Names settings in advice, which users of the library and of the tool both read.</summary>
internal static class SettingNames
{
    public const string Address = "Address (--advertise)";
    public const string Bind = "Bind (--rpc)";
    public const string DataFolder = "DataFolder (--data-dir)";
    public const string Engine = "Engine (--engine)";
    public const string Id = "Id (--id)";
    public const string Join = "Join (--join)";
    public const string Name = "Name (--name)";
    public const string NonVotingServer = "NonVotingServer (--non-voting-server)";
    public const string Peers = "Peers (--peers)";
    public const string Region = "Region (--region)";

    /// <summary>The settings of every server: at its first start, when it is added, and after it has lost its data.</summary>
    public const string SamePeersAndJoin = $"the same {Peers} and {Join} as the others";
}
