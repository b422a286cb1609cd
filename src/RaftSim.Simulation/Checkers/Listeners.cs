using System.Reflection;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Groups the checkers by the frequent events that they handle. Most checkers need only a few of these events, and calling
/// every checker each time cost more than the checks themselves. The handlers are delegates, because interface dispatch repeats
/// its method lookup whenever the receiver's type changes.
/// </summary>
internal sealed class Listeners
{
    /// <summary>Determines once which methods of <see cref="IChecker"/> each checker implements.</summary>
    public Listeners(IReadOnlyList<IChecker> checkers)
    {
        All = checkers;
        InterfaceMapping[] maps = [.. checkers.Select(checker => checker.GetType().GetInterfaceMap(typeof(IChecker)))];
        Observe = To<Handler<ServerObservation>>(nameof(IChecker.Observe), static checker => checker.Observe);
        Sent = To<MessageHandler>(nameof(IChecker.Sent), static checker => checker.Sent);
        Received = To<MessageHandler>(nameof(IChecker.Received), static checker => checker.Received);
        Applied = To<Handler<AppliedObservation>>(nameof(IChecker.Applied), static checker => checker.Applied);
        Requested = To<Action<int, ServerRequest>>(nameof(IChecker.Requested), static checker => checker.Requested);
        Queried = To<Handler<QueryObservation>>(nameof(IChecker.Queried), static checker => checker.Queried);
        Replied = To<Handler<ReplyObservation>>(nameof(IChecker.Replied), static checker => checker.Replied);

        T[] To<T>(string happening, Func<IChecker, T> handlerOf) =>
            [.. checkers.Where((_, i) => Has(maps[i], happening)).Select(handlerOf)];
    }

    public delegate void Handler<T>(in T observation);

    public delegate void MessageHandler(int server, in Envelope envelope);

    public IReadOnlyList<IChecker> All { get; }

    public Handler<ServerObservation>[] Observe { get; }

    public MessageHandler[] Sent { get; }

    public MessageHandler[] Received { get; }

    public Handler<AppliedObservation>[] Applied { get; }

    public Action<int, ServerRequest>[] Requested { get; }

    public Handler<QueryObservation>[] Queried { get; }

    public Handler<ReplyObservation>[] Replied { get; }

    // A method that a checker does not implement maps to the interface's own default, which does nothing.
    private static bool Has(InterfaceMapping map, string happening)
    {
        int at = Array.FindIndex(map.InterfaceMethods, method => string.Equals(method.Name, happening, StringComparison.Ordinal));
        return map.TargetMethods[at].DeclaringType != typeof(IChecker);
    }
}
