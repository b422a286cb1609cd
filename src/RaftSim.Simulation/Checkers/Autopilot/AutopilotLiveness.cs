using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks autopilot's liveness, even during faults: it must attempt an <see cref="ExpectedChange">expected change</see> within
/// one reconcile interval. An attempt is enough, because Raft may reject it, for example the promotion of a server that has
/// not caught up. Source: docs/reference/AUTOPILOT.md, "Cadence".
/// </summary>
/// <param name="model">The model of autopilot.</param>
/// <param name="contacts">Provides the clocks of a server.</param>
/// <param name="intervalOf">Returns a server's reconcile interval; null while its autopilot must not act.</param>
internal sealed class AutopilotLiveness(AutopilotModel model, Contacts contacts, Func<int, Duration?> intervalOf)
    : IBuiltInChecker
{
    private readonly PerServer<LeaderState> _leaders = new(_ => new LeaderState());

    /// <inheritdoc/>
    public string Name => "votes-given";

    /// <summary>Returns whether a server's log has an uncommitted change that its status does not show, as on DotNext.</summary>
    public Func<int, bool> HasHiddenChange { get; init; } = static _ => false;

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners) => listeners.Stepped += server => RecordStep(server.Number);

    /// <summary>Restarts the deadline while autopilot must not act. That may begin and end between two states.</summary>
    public void RecordStep(int server)
    {
        if (_leaders[server].Since is not null && intervalOf(server) is null)
        {
            _leaders[server].Since = null;
        }
    }

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        // A server may fail and recover between two states, and an autopilot round may have seen that.
        if (raised.Code.Action == EventAction.Contact
            || (raised.Code.Phase == EventPhase.Issued && AutopilotModel.IsAction(raised)))
        {
            _leaders[server].Since = null;
            _leaders[server].DueRemoval = null;
        }
        else if (raised.Code is { Action: EventAction.AddServer, Phase: EventPhase.Issued })
        {
            _leaders[server].IsAdmitting = true;
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        RecordAdmission(_leaders[observation.Server], observation);

        // An immediate promotion also counts as coverage.
        if (HasJudged == false && model.Step is { Kind: AutopilotStepKind.Promotion, Views: [var view] })
        {
            HasJudged = ExpectedChange.MissingVoter(view) is not null;
        }
    }

    /// <summary>Checks a leader's new state.</summary>
    public void Check(in ComputedState current, ModelCluster view)
    {
        LeaderState state = _leaders[current.Server];
        LiveServerState clocks = contacts.ViewOf(current.Server);
        ExpectedChange? expected = ReferenceEquals(view, state.View) ? state.Expected : ExpectedChange.Find(view);
        bool isWarmingUp = AutopilotModel.IsWarmingUp(current.State, current.Config, clocks.Wall);
        (Term Term, LogIndex Configuration, bool) epoch = (current.Status.Term, current.Status.ConfigurationIndex, isWarmingUp);
        bool hasSameSettings = ReferenceEquals(current.Config, state.View?.Config);
        bool isSame = expected == state.Expected && epoch == state.Epoch && hasSameSettings;
        bool isBusy = current.Status.ConfigurationIndex > current.Status.Commit || !current.Status.TransferTarget.IsNone;
        string? dead = hasSameSettings && !isBusy ? state.DueRemoval : null;
        state.View = view;
        state.Expected = expected;
        state.Epoch = epoch;
        state.DueRemoval = null;
        if (expected is null || isBusy || HasHiddenChange(current.Server) || intervalOf(current.Server) is not { } interval)
        {
            state.Since = null;
            return;
        }

        HasJudged = true;
        if (dead is not null && state.Admission == (epoch.Term, epoch.Configuration)
            && string.Equals(dead, ExpectedChange.DeadServer(view), StringComparison.Ordinal))
        {
            throw new ViolationException(
                "dead-removed", $"the autopilot of server {current.Server} did nothing after an admission, although {dead}");
        }

        MonoTime since = isSame && state.Since is { } earlier ? earlier : clocks.Now;
        state.Since = since;
        if (clocks.Now - since > interval)
        {
            throw new ViolationException(expected.Checker, $"the autopilot of server {current.Server}, leader of term "
                + $"{current.Status.Term}, did nothing for {(clocks.Now - since).Rounded()}, although {expected.Reason}");
        }
    }

    // Committing a new member triggers dead server cleanup, which must be complete by the next autopilot state.
    private static void RecordAdmission(LeaderState state, in ServerObservation observation)
    {
        ref readonly RaftStatus now = ref observation.Now;
        if (state.IsAdmitting)
        {
            bool isCurrent = (state.Epoch.Term, state.Epoch.Configuration) == (now.Term, observation.Before.ConfigurationIndex);
            state.IsAdmitting = false;
            state.Admission = isCurrent ? (now.Term, now.ConfigurationIndex) : null;
        }
        else if (state.Admission == (now.Term, now.ConfigurationIndex) && now.TransferTarget.IsNone
            && observation.Before.Commit < now.ConfigurationIndex && now.ConfigurationIndex <= now.Commit)
        {
            state.DueRemoval = ExpectedChange.DeadServer(state.View!);
        }
    }

    // The change expected in a leader's latest state, and since when autopilot could have made it.
    private sealed class LeaderState
    {
        public ModelCluster? View { get; set; }

        public ExpectedChange? Expected { get; set; }

        public (Term Term, LogIndex Configuration, bool IsNew) Epoch { get; set; }

        public MonoTime? Since { get; set; }

        public bool IsAdmitting { get; set; }

        // The entry that has admitted a server, and the removal that was expected when it was committed.
        public (Term Term, LogIndex Index)? Admission { get; set; }

        public string? DueRemoval { get; set; }
    }
}
