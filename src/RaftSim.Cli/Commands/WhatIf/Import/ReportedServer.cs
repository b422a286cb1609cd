using RaftSim.Autopilot;
using RaftSim.Cli.Api;
using RaftSim.Client;
using RaftSim.Server;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>A server of a running cluster, merged from the Raft configuration, member list and health report.</summary>
internal sealed record ReportedServer
{
    // Longer than any network delay, so a server with an older last contact is not merely slow.
    private static readonly TimeSpan _contactTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Interprets the responses' data about a server of the Raft configuration.</summary>
    public ReportedServer(ObservedPeer observed, ClusterResponses responses)
    {
        RaftPeer server = observed.Peer;
        Id = server.Id;
        Member = observed.Member;
        Label = observed.Label;
        RealName = Array.Find([Label.Name, new ServerLabel(Id, server.Name, "").Name, Id], static name => name.Length > 0)
            ?? throw new FormatException("a server has neither a name nor an id");
        Name = RealName;
        Zone = Tag(ServerTraits.ZoneTag);
        IsVoter = server.IsVoter;
        IsLeader = server.IsLeader && !responses.IsStale;

        PeerHealth? health = observed.Health;
        IsUnhealthy = health is { IsHealthy: false };
        Status = Member?.Status ?? "";
        bool isReportedGone = Status is not ("alive" or "leaving") || health?.Status is "failed" or "left";
        IsFailedOrLeft = !IsLeader && isReportedGone;
        IsLeaving = !IsFailedOrLeft && Status is ("leaving" or "left");
        bool isActiveFollower = !IsLeader && !IsFailedOrLeft && !IsLeaving;
        bool failedProbe = responses.Liveness.Unresponsive.Contains(Id, StringComparer.Ordinal);
        bool hasNoContact = health?.LastContact > _contactTimeout || (IsVoter && health?.LastTerm == 0);
        IsUnresponsive = isActiveFollower && (failedProbe || (IsUnhealthy && hasNoContact));
        if (!IsFailedOrLeft && health is { IsHealthy: true, StableSince.Ticks: > 0 } && responses.Date is { } now)
        {
            HealthyFor = Duration.Seconds(Math.Clamp((long)(now - health.StableSince).TotalSeconds, 0, int.MaxValue));
        }
    }

    /// <summary>Its id in Raft.</summary>
    public string Id { get; }

    /// <summary>The identifiers by which an operator can refer to it.</summary>
    public ServerLabel Label { get; }

    /// <summary>Its entry in the member list; null if it has none.</summary>
    public ClusterMember? Member { get; }

    /// <summary>Its name in the cluster, without the region.</summary>
    public string RealName { get; }

    /// <summary>Its name in a scenario.</summary>
    public string Name { get; init; }

    /// <summary>The name of its zone in a scenario; empty for none.</summary>
    public string Zone { get; init; }

    /// <summary>Its version; empty if it reports none that can be read.</summary>
    public string Version => Autopilot.UpgradeVersion.Parse(Tag("build")).IsValid ? Tag("build") : "";

    /// <summary>Its custom upgrade version; empty for none.</summary>
    public string UpgradeVersion => Tag(ServerTraits.VersionTag);

    /// <summary>Its priority for leadership; empty for the default.</summary>
    public string LeaderPriority =>
        ServerTraits.ParsePriority(Tag(ServerTraits.PriorityTag)) is null or 0 ? "" : Tag(ServerTraits.PriorityTag);

    /// <summary>Whether it runs Nomad Enterprise.</summary>
    public bool IsEnterprise => Version.Contains("+ent", StringComparison.Ordinal);

    /// <summary>Whether it was started as a read replica.</summary>
    public bool IsMarkedReplica => ServerTraits.MarksReadReplica(Tag(ServerTraits.NonVoterTag));

    /// <summary>Whether it is a voter.</summary>
    public bool IsVoter { get; }

    /// <summary>Whether it is the leader.</summary>
    public bool IsLeader { get; }

    /// <summary>Its status in the member list; empty if it has none.</summary>
    public string Status { get; }

    /// <summary>Whether it has failed or left, or is missing from the member list.</summary>
    public bool IsFailedOrLeft { get; }

    /// <summary>Whether it still counts as alive, but does not respond to the leader.</summary>
    public bool IsUnresponsive { get; }

    /// <summary>Whether it is still a member, but is shutting down.</summary>
    public bool IsLeaving { get; }

    /// <summary>Whether it is treated as down although the cluster has not declared it failed.</summary>
    public bool IsSuspect => IsUnresponsive || IsLeaving;

    /// <summary>Whether the simulation starts without it.</summary>
    public bool IsDown => IsFailedOrLeft || IsSuspect;

    /// <summary>Whether the leader reports it as unhealthy.</summary>
    public bool IsUnhealthy { get; }

    /// <summary>For how long it has been healthy, in whole seconds; null if it is not, or if that is not known.</summary>
    public Duration? HealthyFor { get; }

    /// <summary>Returns the name of a member without its region.</summary>
    public static string NameOf(ClusterMember member) => KnownServers.LabelOf(member).Name;

    /// <summary>Returns one of its tags; empty if it has no such tag.</summary>
    public string Tag(string name) => Member?.Tag(name) ?? "";
}
