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

    /// <summary>The upgrade step for the setting SingleServer of release 0.13.0. It follows the setting's name.</summary>
    public const string ForSingleServer = "no longer exists: remove it. A server that has its data needs nothing else. To create "
        + "a new cluster, run 'raftsim storage init --data-dir DIR' once, or ServerHost.InitCluster in a program";
}
