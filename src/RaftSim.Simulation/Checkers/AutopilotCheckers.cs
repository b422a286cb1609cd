using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>Connects the checkers of autopilot to their model.</summary>
internal static class AutopilotCheckers
{
    /// <summary>Returns the model and the checkers, in the order in which they must observe a step.</summary>
    public static IChecker[] Of(
        SettingsHistory settings, Contacts contacts, HealthTruth health, ServerRegistry registry, Func<int, Duration?> roundOf,
        Func<int, SimServer> serverOf)
    {
        AutopilotModel model = new(settings, contacts, registry);
        ChangesDue due = new(model, contacts, roundOf);
        PolicyReport report = new();
        StatsRounds rounds = new(contacts, number => serverOf(number).Options.AutopilotStateInterval);
        AutopilotEvents events = new(model, NodeOf);
        Explanations explanations = new(events, contacts, NodeOf, roundOf);
        RefusalsTold refusals = new(contacts, roundOf);
        health.Computed = (server, state, status) =>
        {
            rounds.Judge(server, state, status);
            events.Judge(server, state, status);
            explanations.NoteState(server);
        };
        health.Shown = shown =>
        {
            Electorate view = model.Describe(shown);
            report.Judge(shown.Server, shown.State, view);
            due.Judge(shown, view);
            refusals.Judge(shown, view);
        };
        return
        [
            model, health,
            new AutopilotSafety(model, settings, contacts, health, registry),
            new QuorumKept(model, contacts, registry), new ToleranceKept(model), new VotersReplaced(model),
            new VotersRecorded(model), new StepsInOrder(model), due, report, rounds, events, refusals, explanations,
        ];

        ServerNode NodeOf(int number) => serverOf(number).Node!;
    }
}
