using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// The model that all autopilot checkers share. It distinguishes autopilot's actions from other changes, describes the members
/// as a leader sees them, and tracks the voter target independently. It never reports a violation, and it must observe a
/// step before the checkers that read it.
/// </summary>
/// <param name="settings">The history of the autopilot settings.</param>
/// <param name="contacts">The contacts between the servers, and the state of a leader's autopilot.</param>
/// <param name="registry">The actual properties of the servers.</param>
internal sealed class AutopilotModel(SettingsHistory settings, Contacts contacts, ServerRegistry registry) : IAutopilotStepChecker
{
    private readonly PerServer<LeaderState> _leaders = new(_ => new LeaderState());

    /// <inheritdoc/>
    public string Name => "autopilot";

    /// <summary>Tracks the number of voters that an upgrade must keep.</summary>
    public VoterTargetTracker VoterTargets { get; } = new(registry);

    /// <summary>What autopilot did in the step that is being observed; <see langword="null"/> for nothing.</summary>
    public AutopilotStep? Step { get; private set; }

    /// <summary>Returns whether an event is about an action of autopilot.</summary>
    public static bool IsAction(in ServerEvent raised) => raised.Kind == ServerEventKind.Autopilot && raised.Code.Action
        is EventAction.Promote or EventAction.Demote or EventAction.RemoveStale or EventAction.RemoveFailed
        or EventAction.TransferLeadership;

    /// <summary>
    /// Returns whether an autopilot has run for no longer than the stabilization time, and so does not require servers to be
    /// stable.
    /// </summary>
    public static bool IsWarmingUp(AutopilotState state, AutopilotConfig config, WallTime now) =>
        now - state.FirstStateTime <= config.ServerStabilizationTime;

    /// <summary>Returns the members in a state, in the documented sort order of voters.</summary>
    public static IEnumerable<ModelMember> MembersOf(AutopilotState state, AutopilotConfig config, WallTime now)
    {
        bool isWarmingUp = IsWarmingUp(state, config, now);
        return HealthRules.SortVoters(state.Servers).Select(one =>
            ModelMember.Of(one.Server.Id, ServerMetadata.Of(one.Server), config) with
            {
                IsVoter = ReferenceRules.IsVoter(one),
                IsAlive = one.Server.NodeStatus == NodeStatus.Alive,
                IsHealthy = one.Health.Healthy,
                CannotApply = one.Stats.ApplyStall.Index > LogIndex.Zero,
                IsStable = isWarmingUp || now - one.Health.StableSince >= config.ServerStabilizationTime,
            });
    }

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        if (!IsAction(raised))
        {
            return;
        }

        // The Issued event precedes the action, so this is the state that it was decided on.
        LeaderState leader = _leaders[server];
        MonoTime now = contacts.ViewOf(server).Now;
        if (raised.Code.Phase == EventPhase.Issued)
        {
            leader.Issued = new(raised.Subject, now, StateOf(server), leader.EndedAt != now);
        }
        else if (raised.Code.Phase is EventPhase.Done or EventPhase.Failed)
        {
            leader.Issued = null;
            leader.EndedAt = now;
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server) => _leaders[server] = new LeaderState();

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        Step = null;
        bool isConfigChange = observation.HasChangedConfiguration;
        if (observation.Now.Role != RaftRole.Leader || observation.BecameLeader
            || (!isConfigChange && observation.Before.TransferTarget == observation.Now.TransferTarget))
        {
            return;
        }

        IssuedAction? issued = _leaders[observation.Server].Issued;
        MonoTime now = contacts.ViewOf(observation.Server).Now;
        ConfiguredServer subject = default;
        bool isJustIssued = issued is not null && issued.At == now
            && observation.Before.Configuration.TryFind(issued.Subject, out subject);
        AutopilotStepKind kind = isJustIssued ? KindOf(subject, observation.Now, isConfigChange) : AutopilotStepKind.None;
        if (kind != AutopilotStepKind.None)
        {
            Step = new(
                observation.Server, observation.Now.Term, kind, subject, ViewsOf(observation, issued!.State), issued.IsFirst);
            _leaders[observation.Server].Issued = null;
        }

        if (isConfigChange && observation.Before.Configuration.VoterCount > 0)
        {
            ModelCluster[] views = Step?.Views ?? ViewsOf(observation, StateOf(observation.Server));
            VoterTargets.RecordChange(observation, kind, subject.Id, views is [var only] ? only : null);
        }
    }

    /// <summary>Describes the members in a leader's new state. Returns the same instance as long as nothing changes.</summary>
    public ModelCluster Describe(in ComputedState current)
    {
        LeaderState leader = _leaders[current.Server];
        WallTime wall = contacts.ViewOf(current.Server).Wall;
        int server = current.Server;
        Configuration configuration = current.Status.Configuration;
        ModelMember[] members =
            [.. MembersOf(current.State, current.Config, wall).Select(one => WithPruneDelay(one, server, configuration))];

        // An uncommitted configuration change may be newer than the state.
        bool isPending = current.Status.ConfigurationIndex > current.Status.Commit;
        VoterBounds bounds = isPending ? VoterBounds.Unknown : VoterTargets.Of(current.Status, current.Log);
        if (leader.LastView is not { } last || !ReferenceEquals(last.View.Config, current.Config) || last.Count != bounds
            || !last.Members.SequenceEqual(members))
        {
            last = (members, bounds, new ModelCluster(members, current.Status.Self, current.Config, bounds));
            leader.LastView = last;
        }

        return last.View;
    }

    private static AutopilotStepKind KindOf(in ConfiguredServer subject, in RaftStatus now, bool isConfigChange) =>
        subject.Suffrage switch
        {
            _ when !now.Configuration.Contains(subject.Id) => AutopilotStepKind.Removal,
            not Suffrage.Voter when now.Configuration.IsVoter(subject.Id) => AutopilotStepKind.Promotion,
            Suffrage.Voter when !now.Configuration.IsVoter(subject.Id) => AutopilotStepKind.Demotion,
            _ => !isConfigChange && now.TransferTarget == subject.Id ? AutopilotStepKind.Transfer : AutopilotStepKind.None,
        };

    private ModelMember WithPruneDelay(ModelMember member, int leader, Configuration configuration)
    {
        bool mayReturn = !member.IsAlive && configuration.TryFind(member.Id, out ConfiguredServer server)
            && contacts.SilenceOf(leader, server) < contacts.PruneDelays().DefaultIfEmpty().Max();
        return mayReturn ? member with { MayReturn = true } : member;
    }

    private AutopilotState? StateOf(int leader) => contacts.StateOf(leader) ?? contacts.ViewOf(leader).State;

    private ModelCluster[] ViewsOf(in ServerObservation observation, AutopilotState? state)
    {
        if (state is null)
        {
            return [];
        }

        int leader = observation.Server;
        ServerId self = observation.Now.Self;
        Configuration before = observation.Before.Configuration;
        VoterBounds bounds = VoterTargets.Of(observation.Before, observation.Log);
        return
        [
            .. settings.Between(observation.Before.Commit, observation.Now.Commit).Select(config => new ModelCluster(
                [.. MembersOf(state, config, contacts.ViewOf(leader).Wall).Select(Corrected).OfType<ModelMember>()],
                self, config, bounds)),
        ];

        // No checker has seen this state, so suffrage comes from the configuration, and liveness from the network.
        ModelMember? Corrected(ModelMember one)
        {
            if (!before.TryFind(one.Id, out ConfiguredServer member))
            {
                return null;
            }

            bool isAlive = one.IsAlive && (contacts.IsAlive(leader, self, member) || contacts.HasResponded(leader, member));
            one = one with { IsVoter = before.IsVoter(one.Id), IsAlive = isAlive, IsHealthy = one.IsHealthy && isAlive };
            return WithPruneDelay(one, leader, before);
        }
    }

    // An action that autopilot has issued. It is the first of its round unless another one ended at the same moment.
    private sealed record IssuedAction(ServerId Subject, MonoTime At, AutopilotState? State, bool IsFirst);

    private sealed class LeaderState
    {
        public IssuedAction? Issued { get; set; }

        public MonoTime? EndedAt { get; set; }

        public (ModelMember[] Members, VoterBounds Count, ModelCluster View)? LastView { get; set; }
    }
}
