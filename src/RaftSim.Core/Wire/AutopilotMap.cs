using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Converts autopilot's settings and state to and from their generated classes.</summary>
internal static class AutopilotMap
{
    public static Proto.SetAutopilotConfigRequest To(AutopilotConfig config, ulong? cas, bool isCasClientIndex = false)
    {
        Proto.SetAutopilotConfigRequest result = new() { Config = To(config), IsCasShifted = isCasClientIndex };
        if (cas is { } index)
        {
            result.Cas = index;
        }

        return result;
    }

    public static Proto.AutopilotConfig To(AutopilotConfig config) => new()
    {
        CleanupDeadServers = config.CleanupDeadServers,
        LastContactThreshold = config.LastContactThreshold.Nanos,
        MaxTrailingLogs = config.MaxTrailingLogs,
        MinQuorum = config.MinQuorum,
        ServerStabilizationTime = config.ServerStabilizationTime.Nanos,
        EnableRedundancyZones = config.EnableRedundancyZones,
        DisableUpgradeMigration = config.DisableUpgradeMigration,
        EnableCustomUpgrades = config.EnableCustomUpgrades,
    };

    public static AutopilotConfig From(Proto.AutopilotConfig? config) => config is null
        ? throw new WireFormatException("an autopilot configuration is missing")
        : new()
        {
            CleanupDeadServers = config.CleanupDeadServers,
            LastContactThreshold = new(config.LastContactThreshold),
            MaxTrailingLogs = config.MaxTrailingLogs,
            MinQuorum = config.MinQuorum,
            ServerStabilizationTime = new(config.ServerStabilizationTime),
            EnableRedundancyZones = config.EnableRedundancyZones,
            DisableUpgradeMigration = config.DisableUpgradeMigration,
            EnableCustomUpgrades = config.EnableCustomUpgrades,
        };

    public static Proto.StatsRequest To(StatsRequest request) => new()
    {
        Round = request.Round,
        Restore = request.Restore.Value,
        Availability = request.Availability is { } query ? AvailabilityMap.To(query) : null,
        Roster = request.Roster is { } delta ? RosterMap.To(delta) : null,
        Evaluated = request.Verdict is { } verdict ? ChecksumMap.To(verdict.Sample) : null,
        Divergence = ChecksumMap.To(request.Verdict?.Divergence ?? default),
    };

    public static StatsRequest From(Proto.StatsRequest request) => new(request.Round)
    {
        Restore = new(request.Restore),
        Availability = request.Availability is { } query ? AvailabilityMap.From(query) : null,
        Roster = request.Roster is { } delta ? RosterMap.From(delta) : null,
        Verdict = request.Evaluated is { } sample ? new(ChecksumMap.From(sample), ChecksumMap.From(request.Divergence)) : null,
    };

    public static Proto.StatsReply To(StatsReply reply) => new()
    {
        Round = reply.Round,
        Stats = To(reply.Stats),
        Checksums = { reply.Checksums.Select(ChecksumMap.To) },
        IsDiskFull = reply.IsDiskFull,
        FreeBytesPlusOne = reply.FreeBytes is { } free ? free + 1 : 0,
        Restore = reply.Restore is { } status ? SnapshotMap.To(status) : null,
        Availability = reply.Availability is { } report ? AvailabilityMap.To(report) : null,
        FailedTrial = reply.FailedTrial is { } trial ? AvailabilityMap.To(trial) : null,
        RosterVersion = reply.RosterVersion,
    };

    public static StatsReply From(Proto.StatsReply reply) => new(reply.Round, From(reply.Stats))
    {
        Checksums = [.. reply.Checksums.Take(ChecksumReport.SamplesMax).Select(ChecksumMap.From)],
        IsDiskFull = reply.IsDiskFull,
        FreeBytes = reply.FreeBytesPlusOne > 0 ? reply.FreeBytesPlusOne - 1 : null,
        Restore = reply.Restore is { } status ? SnapshotMap.From(status) : null,
        Availability = reply.Availability is { } report ? AvailabilityMap.From(report) : null,
        FailedTrial = reply.FailedTrial is { } trial ? AvailabilityMap.From(trial) : null,
        RosterVersion = reply.RosterVersion,
    };

    public static Proto.AutopilotHealthReply To(AutopilotHealthReply reply) => new()
    {
        State = reply.State is { } state ? To(state) : null,
        Ages = reply.Ages is { } ages
            ? new() { Round = ages.Round.Nanos, Responses = { ages.Responses.Select(static age => age.Nanos) } }
            : null,
    };

    public static AutopilotHealthReply From(Proto.AutopilotHealthReply wire) => new(wire.State is { } state ? From(state) : null)
    {
        Ages = wire.Ages is { } ages ? new(new(ages.Round), [.. ages.Responses.Select(static age => new Duration(age))]) : null,
    };

    public static Proto.AutopilotState To(AutopilotState state)
    {
        Proto.AutopilotState result = new()
        {
            FirstStateTime = state.FirstStateTime.UnixNanos,
            Healthy = state.Healthy,
            FailureTolerance = state.FailureTolerance,
            Leader = state.Leader.ToString(),
            OptimisticFailureTolerance = state.OptimisticFailureTolerance,
            Upgrade = state.Upgrade is null ? null : UpgradeMap.To(state.Upgrade),
        };
        UpgradeMap.Add(result.ReadReplicas, state.ReadReplicas);
        result.RedundancyZones.AddRange(state.RedundancyZones.Select(UpgradeMap.To));
        foreach (ServerId voter in state.Voters)
        {
            result.Voters.Add(voter.ToString());
        }

        foreach (AutopilotServerState server in state.Servers)
        {
            result.Servers.Add(To(server));
        }

        return result;
    }

    public static AutopilotState From(Proto.AutopilotState state)
    {
        WireStrings.CheckCount(state.Voters.Count, "voters");
        WireStrings.CheckCount(state.Servers.Count, "servers");
        WireStrings.CheckCount(state.RedundancyZones.Count, "zones");
        return new()
        {
            OptimisticFailureTolerance = state.OptimisticFailureTolerance,
            ReadReplicas = UpgradeMap.Ids(state.ReadReplicas),
            RedundancyZones = [.. state.RedundancyZones.Select(UpgradeMap.From)],
            Upgrade = state.Upgrade is null ? null : UpgradeMap.From(state.Upgrade),
            FirstStateTime = new(state.FirstStateTime),
            Healthy = state.Healthy,
            FailureTolerance = state.FailureTolerance,
            Leader = WireStrings.Id(state.Leader),
            Voters = [.. state.Voters.Select(WireStrings.Id)],
            Servers = [.. state.Servers.Select(From)],
        };
    }

    private static Proto.ServerStats To(in ServerStats stats) => new()
    {
        LastContact = stats.LastContact.Nanos,
        LastTerm = stats.LastTerm.Value,
        LastIndex = stats.LastIndex.Value,
        Divergence = ChecksumMap.To(stats.Divergence),
        IsDiskStalled = stats.IsDiskStalled,
        ApplyStall = To(stats.ApplyStall),
    };

    private static Proto.ApplyStall? To(ApplyStall stall) =>
        stall == default ? null : new() { Index = stall.Index.Value, Length = stall.Length.Nanos, Cause = (uint)stall.Cause };

    private static ServerStats From(Proto.ServerStats? stats) => stats is null
        ? throw new WireFormatException("the stats of a server are missing")
        : new(new(stats.LastContact), new(stats.LastTerm), new(stats.LastIndex))
        {
            Divergence = ChecksumMap.From(stats.Divergence),
            IsDiskStalled = stats.IsDiskStalled,
            ApplyStall = stats.ApplyStall is { } stall
                ? new(new(stall.Index), new(stall.Length), (ApplyStallCause)stall.Cause)
                : default,
        };

    private static Proto.AutopilotServerState To(AutopilotServerState server) => new()
    {
        Server = To(server.Server),
        State = EnumMap.To(server.State),
        Stats = To(server.Stats),
        PublishedStats = server.PublishedStats is { } published ? To(published) : null,
        Healthy = server.Health.Healthy,
        StableSince = server.Health.StableSince.UnixNanos,
    };

    private static AutopilotServerState From(Proto.AutopilotServerState server) => new()
    {
        Server = From(server.Server),
        State = EnumMap.From(server.State),
        Stats = From(server.Stats),
        PublishedStats = server.PublishedStats is { } published ? From(published) : null,
        Health = new(server.Healthy, new(server.StableSince)),
    };

    private static Proto.AutopilotServer To(AutopilotServer server)
    {
        Proto.AutopilotServer result = new()
        {
            Id = server.Id.ToString(),
            Name = server.Name,
            Address = server.Address.ToString(),
            NodeStatus = EnumMap.To(server.NodeStatus),
            Version = server.Version,
            RaftVersion = server.RaftVersion,
            IsLeader = server.IsLeader,
            NodeType = EnumMap.To(server.NodeType),
        };
        WireStrings.AddTags(result.Meta, server.Meta);
        return result;
    }

    private static AutopilotServer From(Proto.AutopilotServer? server) => server is null
        ? throw new WireFormatException("a server of an autopilot state is missing")
        : new()
        {
            Id = WireStrings.Id(server.Id),
            Name = server.Name,
            Address = WireStrings.Address(server.Address),
            NodeStatus = EnumMap.From(server.NodeStatus),
            Version = server.Version,
            RaftVersion = server.RaftVersion,
            IsLeader = server.IsLeader,
            NodeType = EnumMap.From(server.NodeType),
            Meta = WireStrings.Tags(server.Meta),
        };
}
