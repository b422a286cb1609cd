namespace RaftSim.Simulation.Tests.Models;

/// <summary>The result of a breadth-first search through all states of a <see cref="MembershipModel"/>.</summary>
/// <param name="States">The number of states that were reached, apart from those that only rename servers.</param>
/// <param name="Trace">A shortest trace that ends with a violation; empty if there is none.</param>
internal sealed record ModelSearch(int States, IReadOnlyList<ModelStep> Trace)
{
    public ModelViolation Violation => Trace is [.., var last] ? last.Violation : default;

    public static ModelSearch Run(MembershipModel model, bool checksLiveness = true)
    {
        Assert.InRange(model.Terms + model.Changes + model.Commands + model.Configurations, 1, ModelState.EntriesMax);

        // For each state in the order of the search: the state before it, and which of that one's steps leads to it.
        List<(int Previous, int Step)> origins = [(0, 0)];
        HashSet<(UInt128, long)> seen = [model.InitialState.ToKey()];
        Queue<ModelState> frontier = new([model.InitialState]);
        List<ModelStep> steps = [];
        LivenessCheck liveness = new(model);
        for (int current = 0; frontier.TryDequeue(out ModelState state); current++)
        {
            if (checksLiveness && liveness.FindViolation(state) is { } partition)
            {
                return new(seen.Count, [.. TraceTo(current, origins, model), partition]);
            }

            steps.Clear();
            model.AddSteps(state, steps);
            for (int i = 0; i < steps.Count; i++)
            {
                if (steps[i].Violation != default)
                {
                    return new(seen.Count, [.. TraceTo(current, origins, model), steps[i]]);
                }

                if (seen.Add(steps[i].Next.ToKey()))
                {
                    origins.Add((current, i));
                    frontier.Enqueue(steps[i].Next);
                }
            }
        }

        return new(seen.Count, []);
    }

    public override string ToString() =>
        $"{States} states, violation: {Violation}\n" + string.Concat(Trace.Select(static (step, i) => $"{i + 1}. {step}\n"));

    private static List<ModelStep> TraceTo(int state, List<(int Previous, int Step)> origins, MembershipModel model)
    {
        if (state == 0)
        {
            return [];
        }

        List<ModelStep> trace = TraceTo(origins[state].Previous, origins, model);
        List<ModelStep> steps = [];
        model.AddSteps(trace is [.., var last] ? last.Next : model.InitialState, steps);
        trace.Add(steps[origins[state].Step]);
        return trace;
    }
}
