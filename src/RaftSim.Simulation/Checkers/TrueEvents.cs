using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that an operator who reads only a server's events knows its role, term, leader, configuration and cluster, and which
/// servers it has added. Each change must be reported in its step, and each report must be a change.
/// </summary>
/// <param name="nodeOf">Returns a running server, by its number.</param>
internal sealed class TrueEvents(Func<int, ServerNode> nodeOf) : IChecker
{
    private readonly PerServer<Told> _told = new(_ => new Told());

    /// <inheritdoc/>
    public string Name => "true-events";

    /// <inheritdoc/>
    public void Stopped(int server) => _told[server] = new Told();

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        Told told = _told[server];
        if (nodeOf(server) is { Raft: { } raft } node && !TryTell(told, raised, node.Cluster, raft.Status))
        {
            throw new ViolationException(Name, $"server {server} reports what is not true, or not new: {raised.Text}");
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        const RaftChanges Reported = RaftChanges.Role | RaftChanges.Term | RaftChanges.Leader | RaftChanges.Configuration;
        Told told = _told[observation.Server];
        if (told.Configuration is not null && (observation.Changes & Reported) == RaftChanges.None)
        {
            return;
        }

        string? untold = FindUntold(told, observation);
        told.Added = default;
        if (untold is not null)
        {
            throw new ViolationException(Name, $"server {observation.Server} does not report {untold}");
        }
    }

    private string? FindUntold(Told told, in ServerObservation observation)
    {
        ref readonly RaftStatus now = ref observation.Now;
        return told switch
        {
            { Configuration: null } => "its start",
            _ when told.Cluster != nodeOf(observation.Server).Cluster => "the cluster that it has joined",
            _ when told.Standing != (now.Role, now.Term, now.Leader) => $"that it is {now.Role} in term {now.Term}",
            _ when !told.Knows(now) => $"the configuration of index {now.ConfigurationIndex}",
            _ => FindUntoldMember(told, observation.Before, now),
        };
    }

    private static string? FindUntoldMember(Told told, in RaftStatus before, in RaftStatus now)
    {
        bool hasLed = before.Role == RaftRole.Leader && now.Role == RaftRole.Leader && before.Term == now.Term;
        foreach (ConfiguredServer member in hasLed ? now.Configuration.Servers : [])
        {
            if (member.AddedAt == now.ConfigurationIndex && !before.Configuration.Contains(member.Id) && member.Id != told.Added)
            {
                return $"that it has added {member.Id}";
            }
        }

        return null;
    }

    // Returns false if the event is wrong.
    private static bool TryTell(Told told, in ServerEvent raised, ClusterId cluster, in RaftStatus now)
    {
        bool isTrue = true;
        switch (raised.Kind)
        {
            case ServerEventKind.Started or ServerEventKind.ClusterFormed:
                isTrue = (told.Configuration is null) == (raised.Kind == ServerEventKind.Started);
                (told.Cluster, told.Standing) = (cluster, (now.Role, now.Term, now.Leader));
                (told.Index, told.Configuration) = (now.ConfigurationIndex, now.Configuration);
                break;
            case ServerEventKind.ClusterJoined:
                isTrue = cluster != told.Cluster;
                told.Cluster = cluster;
                break;
            case ServerEventKind.RoleChanged:
                isTrue = told.Standing != (now.Role, raised.Term, raised.Subject) && raised.Code.Action == ActionOf(now.Role);
                told.Standing = (now.Role, raised.Term, raised.Subject);
                break;
            case ServerEventKind.ConfigurationChanged:
                isTrue = !told.Knows(now);
                (told.Index, told.Configuration) = (now.ConfigurationIndex, now.Configuration);
                break;
            case ServerEventKind.Membership when raised.Code is { Action: EventAction.AddServer, Phase: EventPhase.Issued }:
                isTrue = now.Role == RaftRole.Leader && now.Configuration.Contains(raised.Subject);
                told.Added = raised.Subject;
                break;
        }

        return isTrue;
    }

    private static EventAction ActionOf(RaftRole role) => role switch
    {
        RaftRole.Leader => EventAction.Lead,
        RaftRole.Follower => EventAction.Follow,
        _ => EventAction.Campaign,
    };

    // What the events of one incarnation have said.
    private sealed class Told
    {
        public ClusterId Cluster { get; set; }

        public (RaftRole Role, Term Term, ServerId Leader) Standing { get; set; }

        public LogIndex Index { get; set; }

        /// <summary>The configuration; <see langword="null"/> before the start.</summary>
        public Configuration? Configuration { get; set; }

        /// <summary>The server that was last added in this step.</summary>
        public ServerId Added { get; set; }

        public bool Knows(in RaftStatus now) =>
            Index == now.ConfigurationIndex && Configuration!.Servers.SequenceEqual(now.Configuration.Servers);
    }
}
