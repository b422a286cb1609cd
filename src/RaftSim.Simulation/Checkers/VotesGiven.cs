using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a leader gives missing votes, even during faults. By what its autopilot knows, every stable server
/// without a zone votes, a zone with a stable server has a healthy voter, and each lost zone has a substitute if a
/// stable standby is available. The leader has some rounds of actions to achieve this, in which neither the members nor
/// the settings change. An attempt is enough, because Raft refuses a vote to a server that has not caught up, even if
/// it is healthy. In an upgrade the newest servers are due votes once there are enough of them, and any server while
/// voters are missing. Source: docs/AUTOPILOT.md, "Redundancy zones" and "Upgrade migration".
/// </summary>
/// <param name="settings">The history of the autopilot settings.</param>
/// <param name="contacts">Provides the state of a leader's autopilot.</param>
/// <param name="registry">The actual properties of the servers.</param>
internal sealed class VotesGiven(SettingsHistory settings, Contacts contacts, ServerRegistry registry) : IChecker
{
    // Counts the states of one leader's autopilot. Most worlds have a round of actions for every fourth or fifth of them.
    private const int StatesMax = 10;

    private readonly PerServer<Wait> _waits = new(_ => default);
    private readonly VoterCensus _census = new(contacts, registry);

    /// <summary>Returns the number of health checks in a round of a server's autopilot. Default: 5.</summary>
    public Func<int, long> ChecksPerRound { get; init; } = static _ => 5;

    /// <summary>Returns whether the simulator keeps a server's autopilot from acting. Default: never.</summary>
    public Func<int, bool> IsHeld { get; init; } = static _ => false;

    /// <inheritdoc/>
    public string Name => "votes-given";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        _census.Raised(server, raised);
        if (raised.Code is { Phase: EventPhase.Issued, Action: EventAction.Promote })
        {
            _waits[server] = _waits[server] with { States = 0, HasGiven = true };
        }
        else if (raised.Code is { Phase: EventPhase.Failed, Action: EventAction.Demote })
        {
            // An action that fails ends its round, so the votes that were to follow are not given.
            _waits[server] = _waits[server] with { States = 0 };
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server)
    {
        _census.Stopped(server);
        _waits[server] = default;
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        _census.Observe(observation);
        if (observation.Now.Role != RaftRole.Leader || contacts.Look(observation.Server) is not { State: { } state } sight)
        {
            _waits[observation.Server] = default;
            return;
        }

        Wait last = _waits[observation.Server];
        AutopilotConfig? config = settings.AsOf(observation.Now.Commit);
        bool isPending = observation.Now.ConfigurationIndex > observation.Now.Commit;
        bool hasChanged = last.Changed != observation.Now.ConfigurationIndex || last.Config != config || isPending;
        if (config is null || (hasChanged && !last.HasGiven))
        {
            _waits[observation.Server] = new(state, observation.Now.ConfigurationIndex, config, 0);
            return;
        }

        if (ReferenceEquals(state, last.State) && !last.HasGiven)
        {
            return;
        }

        // A vote that is given at once was due, too. A leader that has recorded more voters than the census is held to that.
        int votersBefore = Math.Max(_census.Voters, observation.Before.Configuration.Upgrade.Voters);
        string due = new Electorate(MembersOf(state, config, sight.Wall), config).WhyVoteIsDue(votersBefore);
        HasJudged |= due.Length > 0;
        if (last.HasGiven)
        {
            _waits[observation.Server] = new(state, observation.Now.ConfigurationIndex, config, 0);
            return;
        }

        int states = due.Length > 0 && !IsHeld(observation.Server) ? last.States + 1 : 0;
        if (states > StatesMax && states > ChecksPerRound(observation.Server) * 2)
        {
            throw new ViolationException(Name, string.Create(
                CultureInfo.InvariantCulture,
                $"the autopilot of server {observation.Server}, leader of term {observation.Now.Term}, promoted no server in "
                    + $"{states} health checks, although {due}"));
        }

        _waits[observation.Server] = last with { State = state, States = states };
    }

    private static IEnumerable<Elector> MembersOf(AutopilotState state, AutopilotConfig config, WallTime now)
    {
        // The autopilot of a new leader requires no stability until it has run for the stabilization time itself.
        bool isYoung = now - state.FirstStateTime <= config.ServerStabilizationTime;
        foreach (AutopilotServerState one in state.Servers)
        {
            TrueServer? what = one.Server.Version.Length > 0 ? TrueServer.Of(one.Server) : null;
            bool isAlive = one.Server.NodeStatus == NodeStatus.Alive;
            yield return new(one.Server.Id, what, Rulebook.Votes(one), one.Health.Healthy, isAlive)
            {
                IsCandidate = one is { State: RaftState.NonVoter, Health.Healthy: true }
                    && (isYoung || now - one.Health.StableSince > config.ServerStabilizationTime),
            };
        }
    }

    // For how many states a vote has been due without any change, and whether a vote was given in the current step.
    private readonly record struct Wait(
        AutopilotState? State, LogIndex Changed, AutopilotConfig? Config, int States, bool HasGiven = false);
}
