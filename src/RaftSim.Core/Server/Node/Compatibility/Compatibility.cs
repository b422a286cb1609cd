using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Checks that servers are compatible. A server halts at a command that it does not support, so commands of later versions are
/// proposed only if every server in the cluster supports them.
/// </summary>
internal sealed class Compatibility(ThisServer self, MemberDirectory members, ClientRequests clients, ClusterState state)
{
    /// <summary>The end of every refusal of a server whose release is too old.</summary>
    public const string TooOld = "runs RaftSim 0.13.0 or earlier, which is too old for this server: upgrade the cluster to "
        + "0.14.0 first, or stop all servers and upgrade them together";

    private int LevelOf(in ConfiguredServer server) => members.Find(server)?.Announcement?.CommandLevel ?? AssumedLevelOf(server);

    // The level of a member that has not announced itself to this leader.
    private int AssumedLevelOf(in ConfiguredServer server)
    {
        int recorded = self.HasAppliedEarlierTerms && members.Find(server) is null ? state.CommonVersion.CommandLevel : 0;
        return Math.Max(recorded, ClusterCommand.OldestLevel);
    }

    /// <summary>
    /// Returns why this server and another one can never be in the same cluster; null if they can. Both servers come to the
    /// same result.
    /// </summary>
    public (ReasonCode Reason, string Text)? FindMismatch(in Envelope envelope, Announcement other)
    {
        if (FindEngineMismatch(envelope, other) is { } text)
        {
            return (ReasonCode.OtherProtocol, text);
        }

        string peer = $"{other.Name} at {envelope.FromAddress}";
        if (!string.Equals(other.Region, self.Options.Region, StringComparison.Ordinal))
        {
            return (ReasonCode.OtherRegion,
                $"{peer} is in region {other.Region}, and {self.Options.Name} is in region {self.Options.Region}");
        }

        if (other.RaftProtocol != AutopilotView.RaftProtocol)
        {
            return (ReasonCode.OtherProtocol, $"{peer} uses Raft protocol version {other.RaftProtocol}, and "
                + $"{self.Options.Name} uses version {AutopilotView.RaftProtocol}");
        }

        return !self.HasEmptyLog && !other.IsEmpty && envelope.Cluster != self.Cluster
            ? (ReasonCode.OtherCluster,
                $"{peer} has a log of cluster {envelope.Cluster}, and {self.Options.Name} of cluster {self.Cluster}")
            : null;
    }

    /// <summary>Returns the refusal of a server that is <see cref="Announcement.IsTooOld"/>.</summary>
    public static string DescribeTooOld(in Envelope envelope, Announcement other) =>
        $"{other.Name} at {envelope.FromAddress} {TooOld}";

    /// <summary>Returns the error for a server of another engine; null if the engines are equal, or one is unknown.</summary>
    public string? FindEngineMismatch(in Envelope envelope, Announcement other)
    {
        string name = self.Options.Name;
        string engine = self.Options.EngineName;
        if (engine.Length == 0 || other.Engine.Length == 0 || string.Equals(other.Engine, engine, StringComparison.Ordinal))
        {
            return null;
        }

        string advice = (self.HasEmptyLog, other.IsEmpty) switch
        {
            (true, false) => $"start {name} with {SettingNames.Engine} set to {other.Engine}",
            (false, true) => $"start {other.Name} with {SettingNames.Engine} set to {engine}",
            _ => $"all servers of a cluster need the same {SettingNames.Engine}",
        };
        return $"{other.Name} at {envelope.FromAddress} runs the engine {other.Engine}, and {name} runs the engine {engine}: "
            + advice;
    }

    /// <summary>
    /// Refuses a request if a server runs an older version, and leaves it waiting while neither an announcement nor the
    /// replicated state shows that a server supports it. Returns false if neither is the case.
    /// </summary>
    public bool RefuseOrHoldIfUnsupported(PendingRequest pending)
    {
        int level = pending.Request.Level;
        pending.BlockedReason = null;
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            if (server.Id == self.Id)
            {
                continue;
            }

            Announcement? announcement = members.Find(server)?.Announcement;
            if (announcement is null && level > AssumedLevelOf(server))
            {
                pending.BlockedReason =
                    $"the version of {members.DisplayName(server.Id)} is not known: start it or remove it first";
            }
            else if (announcement?.CommandLevel < level)
            {
                clients.Complete(pending, Unsupported(server.Id, announcement));
                return true;
            }
        }

        return pending.BlockedReason is not null;
    }

    /// <summary>Whether every server in the configuration is known to support a command level.</summary>
    public bool IsSupportedByAll(int level)
    {
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            if (server.Id != self.Id && LevelOf(server) < level)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Whether a server in the configuration has announced that it lacks a command level.</summary>
    public bool IsAnyKnownBelow(int level)
    {
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            if (members.Find(server)?.Announcement?.CommandLevel < level)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Refuses a request that an older leader would never reply to.</summary>
    public ErrorReply? CheckLeaderSupport(ServerRequest request)
    {
        bool needsAddedMachine = AddedMachineAdapter.IsNeededBy(self.Machine, request);
        bool suitsAnyLeader = request.Level <= ClusterCommand.OldestLevel && !needsAddedMachine;
        if (suitsAnyLeader || members.FindLeader(self.Raft.Leader)?.Announcement is not { } announcement)
        {
            return null;
        }

        // A query needs only a read index.
        if (needsAddedMachine && announcement.CodeVersion == 0 && request is not QueryRequest)
        {
            return AddedMachineAdapter.Rejection(self.Machine!, $"upgrade {members.DisplayName(self.Raft.Leader)} first");
        }

        return announcement.CommandLevel < request.Level ? Unsupported(self.Raft.Leader, announcement) : null;
    }

    /// <summary>Whether a request must wait until <see cref="CheckLeaderSupport"/> knows the leader's release.</summary>
    public bool IsWaitingForLeader(ServerRequest request) =>
        (request.Level > ClusterCommand.OldestLevel || AddedMachineAdapter.IsNeededBy(self.Machine, request))
        && members.FindLeader(self.Raft.Leader)?.Announcement is null;

    private ErrorReply Unsupported(ServerId server, Announcement announcement) => new(
        ServerErrorKind.Refused,
        $"{members.DisplayName(server)} runs version {announcement.Version}, which cannot do this: upgrade it first")
    {
        AwaitsUpgrade = true,
    };
}
