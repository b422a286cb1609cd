using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks autopilot's refusals while nothing changes: an event names each server that stays as it is against the usual rules,
/// no refusal is repeated, and each has a cause. Source: docs/AUTOPILOT.md, "Asking why" and "The whole policy".
/// </summary>
/// <param name="contacts">Provides the clocks and the state of a server.</param>
/// <param name="roundOf">Returns the time between a server's rounds; null while its autopilot must not act.</param>
internal sealed class RefusalsTold(Contacts contacts, Func<int, Duration?> roundOf) : IChecker
{
    private readonly PerServer<Reign> _reigns = new(_ => new Reign());

    /// <inheritdoc/>
    public string Name => AutopilotEvents.Checker;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        Reign reign = _reigns[server];
        if (raised.Kind == ServerEventKind.Autopilot && raised.Code.Phase is EventPhase.Refused or EventPhase.Dropped)
        {
            // A server that replaces another one of the same name is not reported again.
            reign.Named.Add((raised.Subject.ToString(), raised.Code.Action));
            reign.Named.Add((contacts.Look(server).State?.Find(raised.Subject)?.Server.Name ?? "", raised.Code.Action));
            reign.Calm?.Refusals.Add((raised.Subject, raised.Code));
        }
        else if (raised.Code.Action == EventAction.Lead)
        {
            _reigns[server] = new Reign();
        }
        else if (raised.Kind is ServerEventKind.Autopilot or ServerEventKind.Membership or ServerEventKind.HealthChanged
            or ServerEventKind.ConfigurationChanged or ServerEventKind.AutopilotConfigChanged)
        {
            reign.Calm = null;
        }
    }

    /// <summary>Judges a leader's new state.</summary>
    public void Judge(in ShownState shown, Electorate view)
    {
        Reign reign = _reigns[shown.Server];
        ServerSight sight = contacts.Look(shown.Server);
        bool isYoung = AutopilotModel.IsYoung(shown.State, shown.Config, sight.Wall);
        bool isBusy = shown.Status.ConfigurationIndex > shown.Status.Commit || !shown.Status.TransferTarget.IsNone;
        if (isBusy || roundOf(shown.Server) is not { } round)
        {
            reign.Calm = null;
        }
        else if (reign.Calm is not { } calm || calm.View != view || calm.IsYoung != isYoung)
        {
            reign.Calm = new(view, isYoung, sight.Now);
        }
        else if ((WhyWrong(calm, shown.State) ?? (sight.Now - calm.Since > round ? FindUntold(reign, shown.State, view) : null))
            is { } why)
        {
            throw new ViolationException(Name, $"the autopilot of server {shown.Server} {why}");
        }
    }

    private static string? WhyWrong(Calm calm, AutopilotState state)
    {
        foreach ((ServerId id, EventCode code) in calm.Refusals)
        {
            if (calm.Refusals.Count(other => other == (id, code)) > 1 && code.Phase == EventPhase.Refused)
            {
                return $"repeats a refusal about {id} although nothing has changed: {code.Reason}";
            }

            if (calm.View.Find(id) is { } one && !HasCause(calm.View, one, code, state))
            {
                return $"reports a refusal about {id} that has no cause: {code.Action}, {code.Reason}";
            }
        }

        return null;
    }

    private static bool HasCause(Electorate view, Elector one, EventCode code, AutopilotState state) => code switch
    {
        { Action: EventAction.RemoveFailed } when one.IsAlive => false,
        { Action: EventAction.Promote } when one.Votes => false,
        { Action: EventAction.Demote } when !one.Votes => false,
        { Reason: ReasonCode.BadTag } => HasBadTag(view, one, state),
        { Reason: ReasonCode.MinQuorum } => view.Config.MinQuorum > 0,
        { Reason: ReasonCode.LastOfZone } => Array.TrueForAll(view.ZoneOf(one), static other => !other.IsAlive),
        { Reason: ReasonCode.NoMajority } => view.HealthyVoters < view.Voters.Length || view.Older.Length > 0,
        { Reason: ReasonCode.UpgradeWaits } => state.Upgrade?.Status == UpgradeStatus.AwaitNewVoters,
        _ => true,
    };

    private static string? FindUntold(Reign reign, AutopilotState state, Electorate view)
    {
        UpgradeStatus? status = state.Upgrade?.Status;
        bool waits = status == UpgradeStatus.AwaitNewVoters;
        foreach (Elector one in view.Members)
        {
            bool isOlderVoter = one is { Votes: true, IsReplica: false } && view.IsOlder(one) && one != view.Leader;
            string? untold = one switch
            {
                { IsAlive: false } when view.Config.CleanupDeadServers && !IsNamed(one, EventAction.RemoveFailed) => "is kept",
                { IsCandidate: true, IsBehind: false } when waits && !IsNamed(one, EventAction.Promote) => "gets no vote",
                _ when isOlderVoter && (status == UpgradeStatus.Demoting || (waits && view.MustTakeOver))
                    && !IsNamed(one, EventAction.Demote) => "keeps its vote",
                _ when HasBadTag(view, one, state) && !IsNamed(one, EventAction.ReadUpgradeVersion) => "counts by its build",
                _ => null,
            };
            if (untold is not null)
            {
                return $"has not reported why {one.Id} {untold}";
            }
        }

        return null;

        bool IsNamed(Elector one, EventAction action) =>
            reign.Named.Contains((one.Id.ToString(), action)) || reign.Named.Contains((state.Find(one.Id)!.Server.Name, action));
    }

    private static bool HasBadTag(Electorate view, Elector one, AutopilotState state) =>
        view.Config is { EnableCustomUpgrades: true, DisableUpgradeMigration: false } && one.IsKnown
        && Rulebook.VersionOf("", state.Find(one.Id)!.Server.Meta, view.Config).Length == 0;

    private sealed class Reign
    {
        // The ids and names of the servers that the refusals of this term were about.
        public List<(string Server, EventAction Action)> Named { get; } = [];

        public Calm? Calm { get; set; }
    }

    // A time in which the members stay the same and autopilot does nothing.
    private sealed record Calm(Electorate View, bool IsYoung, MonoTime Since)
    {
        public List<(ServerId Server, EventCode Code)> Refusals { get; } = [];
    }
}
