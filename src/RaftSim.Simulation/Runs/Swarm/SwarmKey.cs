namespace RaftSim.Simulation;

/// <summary>Draw keys for the configuration of a swarm world.</summary>
internal static class SwarmKey
{
    public const ushort HasShortTimeouts = 2;
    public const ushort EncodesMessages = 3;
    public const ushort ApplyMean = 4;
    public const ushort HasInstantSteps = 5;
    public const ushort StepMean = 6;
    public const ushort Drift = 7;
    public const ushort SyncMax = 8;
    public const ushort RequestGap = 9;
    public const ushort Reads = 10;
    public const ushort Servers = 11;
    public const ushort HasLeases = 12;
    public const ushort HasSessions = 13;
    public const ushort Sessions = 14;
    public const ushort SessionClients = 15;
    public const ushort HasFixedIds = 16;
    public const ushort IsLowLatency = 17;
    public const ushort LatencyScale = 18;
    public const ushort HasDefaultSnapshots = 20;
    public const ushort SnapshotEntries = 21;
    public const ushort SnapshotBytes = 22;
    public const ushort SnapshotChunkBytes = 23;
    public const ushort NoTrailingLog = 24;
    public const ushort TrailingEntries = 25;
    public const ushort SegmentBytes = 30;
    public const ushort HasDefaultAppends = 31;
    public const ushort AppendEntries = 32;
    public const ushort AppendBytes = 33;
    public const ushort InflightAppends = 34;
    public const ushort LimitsUncommitted = 35;
    public const ushort UncommittedEntries = 36;
    public const ushort HasMinQuorum = 37;
    public const ushort MinQuorum = 38;
    public const ushort HasOneOrTwoServers = 39;
    public const ushort CopiesOnWrite = 40;
    public const ushort HasQuietPeriod = 41;
    public const ushort HasKeys = 42;
    public const ushort Keys = 43;
    public const ushort HasStateOnDisk = 50;
    public const ushort SyncsStateLater = 51;
    public const ushort StateSyncDelay = 52;
    public const ushort LimitsLogMemory = 60;
    public const ushort LogMemoryBytes = 61;
    public const ushort HasLargeSegments = 91;
    public const ushort LimitsTrailingBytes = 92;
    public const ushort TrailingBytes = 93;
    public const ushort HasLoadPeaks = 94;
    public const ushort HasFewHeartbeats = 95;
    public const ushort HasPriorities = 96;
    public const ushort Priority = 97;
    public const ushort HasPruneDelay = 98;
    public const ushort PruneDelay = 99;
}
