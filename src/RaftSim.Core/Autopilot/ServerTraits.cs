namespace RaftSim.Autopilot;

/// <summary>Reads a server's role in the cluster from its tags. Source: Nomad's gossip tags.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ServerTraits
{
    /// <summary>The tag with the redundancy zone. Used while <see cref="AutopilotConfig.EnableRedundancyZones"/>.</summary>
    public const string ZoneTag = "ap_zone";

    /// <summary>
    /// The tag with the server's custom upgrade version. Used while <see cref="AutopilotConfig.EnableCustomUpgrades"/>.
    /// </summary>
    public const string VersionTag = "ap_version";

    /// <summary>The tag that marks a read replica if its value is <c>1</c> or <c>true</c>.</summary>
    public const string NonVoterTag = "nonvoter";

    /// <summary>The zone of a server; empty if it has no zone or zones are off.</summary>
    public static string ZoneOf(AutopilotServer server, AutopilotConfig config)
    {
        ArgumentNullException.ThrowIfNull(server);
        ArgumentNullException.ThrowIfNull(config);
        return config.EnableRedundancyZones && server.Meta.TryGetValue(ZoneTag, out string? zone) ? zone : "";
    }

    /// <summary>Whether a server is a read replica: it receives the log and never votes.</summary>
    public static bool IsReadReplica(AutopilotServer server)
    {
        ArgumentNullException.ThrowIfNull(server);
        return IsReadReplica(server.Meta);
    }

    internal static bool IsReadReplica(IReadOnlyDictionary<string, string> meta) =>
        meta.TryGetValue(NonVoterTag, out string? value) && MarksReadReplica(value);

    /// <summary>Whether a value of <see cref="NonVoterTag"/> marks a read replica.</summary>
    internal static bool MarksReadReplica(string? value) => value is "1" || (bool.TryParse(value, out bool isSet) && isSet);

    /// <summary>
    /// The version that upgrades compare: the server's custom upgrade version, if custom upgrades are on and it is valid,
    /// otherwise its build version.
    /// </summary>
    public static string VersionTextOf(AutopilotServer server, AutopilotConfig config)
    {
        ArgumentNullException.ThrowIfNull(server);
        ArgumentNullException.ThrowIfNull(config);
        return config.EnableCustomUpgrades && CustomVersionOf(server) is { } custom ? custom : server.Version;
    }

    /// <summary>The server's custom upgrade version; <see langword="null"/> if it is missing or invalid.</summary>
    public static string? CustomVersionOf(AutopilotServer server)
    {
        ArgumentNullException.ThrowIfNull(server);
        return server.Meta.TryGetValue(VersionTag, out string? text) && UpgradeVersion.IsCustom(text) ? text : null;
    }
}
