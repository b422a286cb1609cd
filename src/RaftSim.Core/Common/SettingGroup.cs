namespace RaftSim;

/// <summary>The headings of the settings, in the order of the help and of SETTINGS.md.</summary>
internal enum SettingGroup
{
    /// <summary>What fits no other group.</summary>
    General,

    /// <summary>Elections, membership and requests. These settings should be the same on all servers.</summary>
    Timing,

    /// <summary>Sending entries to followers.</summary>
    Replication,

    /// <summary>The log and snapshots.</summary>
    Storage,

    /// <summary>Certificates and their use.</summary>
    Tls,

    /// <summary>The limits of the HTTP API.</summary>
    HttpLimits,

    /// <summary>Autopilot's configuration, which the cluster stores.</summary>
    Autopilot,

    /// <summary>How one server runs autopilot.</summary>
    AutopilotLoop,
}
