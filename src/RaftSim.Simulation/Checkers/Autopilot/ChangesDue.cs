using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks autopilot's liveness, even during faults: it must attempt an <see cref="DueChange">expected change</see> within
/// one reconcile interval. An attempt is enough, because Raft may reject it, for example the promotion of a server that has
/// not caught up. Source: docs/AUTOPILOT.md, "Cadence".
/// </summary>
/// <param name="model">The model of autopilot.</param>
/// <param name="contacts">Provides the clocks of a server.</param>
/// <param name="roundOf">Returns a server's reconcile interval; null while its autopilot must not act.</param>
internal sealed class ChangesDue(AutopilotModel model, Contacts contacts, Func<int, Duration?> roundOf) : IChecker
{
    private readonly PerServer<Wait> _waits = new(_ => new Wait());

    /// <inheritdoc/>
    public string Name => "votes-given";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        // A server may fail and recover between two states, and a round may have seen that.
        if (raised.Code.Action == EventAction.Contact
            || (raised.Code.Phase == EventPhase.Issued && AutopilotModel.IsAction(raised)))
        {
            (_waits[server].Since, _waits[server].Dead) = (null, null);
        }
        else if (raised.Code is { Action: EventAction.AddServer, Phase: EventPhase.Issued })
        {
            _waits[server].IsAdmitting = true;
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        NoteAdmission(_waits[observation.Server], observation);

        // An immediate promotion also counts as coverage.
        if (HasJudged == false && model.Step is { Act: AutopilotAct.Promotion, Views: [var view] })
        {
            HasJudged = DueChange.MissingVote(view) is not null;
        }
    }

    /// <summary>Checks a leader's new state.</summary>
    public void Judge(in ShownState shown, Electorate view)
    {
        Wait wait = _waits[shown.Server];
        ServerSight sight = contacts.Look(shown.Server);
        DueChange? due = ReferenceEquals(view, wait.View) ? wait.Due : DueChange.In(view);
        (Term, LogIndex, bool) era = (
            shown.Status.Term, shown.Status.ConfigurationIndex, AutopilotModel.IsYoung(shown.State, shown.Config, sight.Wall));
        bool isSame = due == wait.Due && era == wait.Era && ReferenceEquals(shown.Config, wait.View?.Config);
        bool isBusy = shown.Status.ConfigurationIndex > shown.Status.Commit || !shown.Status.TransferTarget.IsNone;
        string? dead = ReferenceEquals(shown.Config, wait.View?.Config) && !isBusy ? wait.Dead : null;
        (wait.View, wait.Due, wait.Era, wait.Dead) = (view, due, era, null);
        if (due is null || isBusy || roundOf(shown.Server) is not { } round)
        {
            wait.Since = null;
            return;
        }

        HasJudged = true;
        if (dead is not null && wait.Admission == (era.Item1, era.Item2)
            && string.Equals(dead, DueChange.DeadServer(view), StringComparison.Ordinal))
        {
            throw new ViolationException(
                "dead-removed", $"the autopilot of server {shown.Server} did nothing after an admission, although {dead}");
        }

        MonoTime since = (isSame ? wait.Since : null) ?? sight.Now;
        wait.Since = since;
        if (sight.Now - since > round)
        {
            throw new ViolationException(due.Checker, $"the autopilot of server {shown.Server}, leader of term "
                + $"{shown.Status.Term}, did nothing for {(sight.Now - since).Rounded()}, although {due.Why}");
        }
    }

    // The commit of an admission begins a round of removals, which must be over at the next state.
    private static void NoteAdmission(Wait wait, in ServerObservation observation)
    {
        ref readonly RaftStatus now = ref observation.Now;
        if (wait.IsAdmitting)
        {
            bool isShown = (wait.Era.Term, wait.Era.Configuration) == (now.Term, observation.Before.ConfigurationIndex);
            (wait.IsAdmitting, wait.Admission) = (false, isShown ? (now.Term, now.ConfigurationIndex) : null);
        }
        else if (wait.Admission == (now.Term, now.ConfigurationIndex) && now.TransferTarget.IsNone
            && observation.Before.Commit < now.ConfigurationIndex && now.ConfigurationIndex <= now.Commit)
        {
            wait.Dead = DueChange.DeadServer(wait.View!);
        }
    }

    // The change expected in a leader's latest state, and since when autopilot could have made it.
    private sealed class Wait
    {
        public Electorate? View { get; set; }

        public DueChange? Due { get; set; }

        public (Term Term, LogIndex Configuration, bool IsYoung) Era { get; set; }

        public MonoTime? Since { get; set; }

        public bool IsAdmitting { get; set; }

        // The entry that has admitted a server, and the removal that was expected when it was committed.
        public (Term Term, LogIndex Index)? Admission { get; set; }

        public string? Dead { get; set; }
    }
}
