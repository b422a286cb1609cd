using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// The model that all autopilot checkers share. It distinguishes autopilot's actions from other changes, describes the members
/// as a leader sees them, and keeps its own voter count. It never reports a violation, and it must observe a step before the
/// checkers that read it.
/// </summary>
/// <param name="settings">The history of the autopilot settings.</param>
/// <param name="contacts">The contacts between the servers, and the state of a leader's autopilot.</param>
/// <param name="registry">The actual properties of the servers.</param>
internal sealed class AutopilotModel(SettingsHistory settings, Contacts contacts, ServerRegistry registry) : IChecker
{
    private readonly PerServer<Leading> _leaders = new(_ => new Leading());

    /// <inheritdoc/>
    public string Name => "autopilot";

    /// <summary>The count of voters.</summary>
    public VoterCensus Census { get; } = new(registry);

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
    public static bool IsYoung(AutopilotState state, AutopilotConfig config, WallTime now) =>
        now - state.FirstStateTime <= config.ServerStabilizationTime;

    /// <summary>Returns the members in a state, in the order of voters.</summary>
    public static IEnumerable<Elector> MembersOf(AutopilotState state, AutopilotConfig config, WallTime now)
    {
        bool isYoung = IsYoung(state, config, now);
        return HealthArithmetic.InOrder(state.Servers).Select(one =>
            Elector.Of(one.Server.Id, TrueServer.Of(one.Server), config) with
            {
                Votes = Rulebook.Votes(one),
                IsAlive = one.Server.NodeStatus == NodeStatus.Alive,
                IsHealthy = one.Health.Healthy,
                IsStable = isYoung || now - one.Health.StableSince >= config.ServerStabilizationTime,
            });
    }

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        if (!IsAction(raised))
        {
            return;
        }

        // An action is announced before it is executed, so this is the state that it was decided on.
        Leading leader = _leaders[server];
        MonoTime now = contacts.Look(server).Now;
        if (raised.Code.Phase == EventPhase.Issued)
        {
            leader.Announced = new(raised.Subject, now, StateOf(server), leader.EndedAt != now);
        }
        else if (raised.Code.Phase is EventPhase.Done or EventPhase.Failed)
        {
            (leader.Announced, leader.EndedAt) = (null, now);
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server) => _leaders[server] = new Leading();

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        Step = null;
        bool isChange = observation.Before.ConfigurationIndex != observation.Now.ConfigurationIndex;
        if (observation.Now.Role != RaftRole.Leader || observation.BecameLeader
            || (!isChange && observation.Before.TransferTarget == observation.Now.TransferTarget))
        {
            return;
        }

        Announcement? told = _leaders[observation.Server].Announced;
        ConfiguredServer subject = default;
        AutopilotAct act = told?.At == contacts.Look(observation.Server).Now
            && observation.Before.Configuration.TryFind(told.Subject, out subject)
            ? ActOn(subject, observation.Now, isChange)
            : AutopilotAct.None;
        if (act != AutopilotAct.None)
        {
            Step = new(observation.Server, observation.Now.Term, act, subject, ViewsOf(observation, told!.State), told.IsFirst);
            _leaders[observation.Server].Announced = null;
        }

        if (isChange && observation.Before.Configuration.VoterCount > 0)
        {
            Electorate[] views = Step?.Views ?? ViewsOf(observation, StateOf(observation.Server));
            Census.Count(observation, act, subject.Id, views is [var only] ? only : null);
        }
    }

    /// <summary>Describes the members in a leader's new state. Returns the same instance as long as nothing changes.</summary>
    public Electorate Describe(in ShownState shown)
    {
        Leading leader = _leaders[shown.Server];
        WallTime wall = contacts.Look(shown.Server).Wall;
        Elector[] members = [.. MembersOf(shown.State, shown.Config, wall)];

        // An uncommitted configuration change may be newer than the state.
        bool isPending = shown.Status.ConfigurationIndex > shown.Status.Commit;
        Headcount count = isPending ? Headcount.Unknown : Census.Of(shown.Status, shown.Log);
        if (leader.Shown is not { } last || !ReferenceEquals(last.View.Config, shown.Config) || last.Count != count
            || !last.Members.SequenceEqual(members))
        {
            last = (members, count, new Electorate(members, shown.Status.Self, shown.Config, count));
            leader.Shown = last;
        }

        return last.View;
    }

    private static AutopilotAct ActOn(in ConfiguredServer subject, in RaftStatus now, bool isChange) =>
        (now.Configuration.Contains(subject.Id), subject.Suffrage == Suffrage.Voter, now.Configuration.IsVoter(subject.Id)) switch
        {
            (false, _, _) => AutopilotAct.Removal,
            (_, false, true) => AutopilotAct.Promotion,
            (_, true, false) => AutopilotAct.Demotion,
            _ => !isChange && now.TransferTarget == subject.Id ? AutopilotAct.Transfer : AutopilotAct.None,
        };

    private AutopilotState? StateOf(int leader) => contacts.StateOf(leader) ?? contacts.Look(leader).State;

    private Electorate[] ViewsOf(in ServerObservation observation, AutopilotState? state)
    {
        if (state is null)
        {
            return [];
        }

        (int leader, ServerId self, Configuration before) =
            (observation.Server, observation.Now.Self, observation.Before.Configuration);
        Headcount count = Census.Of(observation.Before, observation.Log);
        return
        [
            .. settings.Between(observation.Before.Commit, observation.Now.Commit).Select(config => new Electorate(
                [.. MembersOf(state, config, contacts.Look(leader).Wall).Select(Corrected).OfType<Elector>()],
                self, config, count)),
        ];

        // No checker has seen this state, so suffrage comes from the configuration, and liveness from the network.
        Elector? Corrected(Elector one)
        {
            if (!before.TryFind(one.Id, out ConfiguredServer listed))
            {
                return null;
            }

            bool isAlive = one.IsAlive && (contacts.IsAlive(leader, self, listed) || contacts.HasAnswered(leader, listed));
            return one with { Votes = before.IsVoter(one.Id), IsAlive = isAlive, IsHealthy = one.IsHealthy && isAlive };
        }
    }

    // An action that autopilot has announced. It is the first of its round unless another one ended at the same moment.
    private sealed record Announcement(ServerId Subject, MonoTime At, AutopilotState? State, bool IsFirst);

    private sealed class Leading
    {
        public Announcement? Announced { get; set; }

        public MonoTime? EndedAt { get; set; }

        public (Elector[] Members, Headcount Count, Electorate View)? Shown { get; set; }
    }
}
