using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>The checkers that listen to one world.</summary>
internal sealed class WorldCheckers(WorldListeners listeners)
{
    private readonly List<IChecker> _all = [];

    /// <summary>All checkers, in the order in which they see each step.</summary>
    public IReadOnlyList<IChecker> All => _all;

    /// <summary>Subscribes checkers to the world. That must happen before it runs.</summary>
    public void Add(params IEnumerable<IChecker> checkers)
    {
        foreach (IChecker checker in checkers)
        {
            _all.Add(checker);
            Subscribe(checker, listeners.OfServers);
            if (checker is not IBuiltInChecker { ObservesClones: false })
            {
                Subscribe(checker, listeners.OfClones);
            }

            (checker as IBuiltInChecker)?.Subscribe(listeners);
        }
    }

    /// <summary>Returns the checker of a type; <see langword="null"/> if this world has none.</summary>
    /// <typeparam name="TChecker">The type.</typeparam>
    public TChecker? Find<TChecker>() => _all.OfType<TChecker>().FirstOrDefault();

    /// <summary>Returns, for each checker that reports it, whether it had anything to check.</summary>
    public SortedDictionary<string, bool> Coverage()
    {
        SortedDictionary<string, bool> coverage = new(StringComparer.Ordinal);
        foreach (IChecker checker in _all.Where(static checker => checker.HasJudged is not null))
        {
            coverage[checker.Name] = checker.HasJudged is true || coverage.GetValueOrDefault(checker.Name);
        }

        return coverage;
    }

    private static void Subscribe(IChecker checker, ServerListeners to)
    {
        to.Observe += checker is IAutopilotStepChecker
            ? (in observation) => checker.Observe(observation.WithProposals())
            : IfImplemented<Listener<ServerObservation>>(checker.Observe);
        to.Stopped += IfImplemented<Action<int>>(checker.Stopped);
        to.Sent += IfImplemented<Listener<int, Envelope>>(checker.Sent);
        to.Received += IfImplemented<Listener<int, Envelope>>(checker.Received);
        to.Applied += IfImplemented<Listener<AppliedObservation>>(checker.Applied);
        to.Restored += IfImplemented<Action<int, int, LogIndex>>(checker.Restored);
        to.Queried += IfImplemented<Listener<QueryObservation>>(checker.Queried);
        to.Requested += IfImplemented<Action<int, ServerRequest>>(checker.Requested);
        to.Replied += IfImplemented<Listener<ReplyObservation>>(checker.Replied);
        to.Raised += IfImplemented<Listener<int, ServerEvent>>(checker.Raised);
        to.Ended += IfImplemented<ServerListeners.EndListener>(checker.Ended);
    }

    // Most checkers need only a few of the methods, and calling the interface's empty defaults cost more than the checks.
    private static T? IfImplemented<T>(T listener)
        where T : Delegate => listener.Method.DeclaringType == typeof(IChecker) ? null : listener;
}
