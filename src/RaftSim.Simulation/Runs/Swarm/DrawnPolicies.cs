using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Draws leader priorities and the prune delay.</summary>
internal static class DrawnPolicies
{
    // With a longer reconcile interval, a hold or a backoff would outlast the run.
    private static readonly Duration _intervalMax = Duration.Seconds(2);

    public static ServerOptions AddTo(ServerOptions options, int server, Draw draw)
    {
        if (options.AutopilotReconcileInterval > _intervalMax)
        {
            return options;
        }

        if (draw.PerMille(SwarmKey.HasPriorities, 300))
        {
            int priority = draw.At(server).Below(SwarmKey.Priority, 4) - 1;
            options = WithTag(options, ServerTraits.PriorityTag, priority.ToString(CultureInfo.InvariantCulture));
        }

        if (draw.PerMille(SwarmKey.HasPruneDelay, 250))
        {
            Duration delay = options.FailureTimeout * (2 + draw.Below(SwarmKey.PruneDelay, 4));
            options = WithTag(options, ServerTraits.PruneDelayTag, delay.ToString());
        }

        return options;
    }

    private static ServerOptions WithTag(ServerOptions options, string name, string value)
    {
        SortedDictionary<string, string> tags = new(StringComparer.Ordinal) { [name] = value };
        foreach (KeyValuePair<string, string> tag in options.Meta)
        {
            tags[tag.Key] = tag.Value;
        }

        return options with { Meta = tags };
    }
}
