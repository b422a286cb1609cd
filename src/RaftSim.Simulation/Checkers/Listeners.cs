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
        Observe = HandlersOf<Handler<ServerObservation>>(nameof(IChecker.Observe), static checker => checker.Observe);
        Sent = HandlersOf<MessageHandler>(nameof(IChecker.Sent), static checker => checker.Sent);
        Received = HandlersOf<MessageHandler>(nameof(IChecker.Received), static checker => checker.Received);
        Applied = HandlersOf<Handler<AppliedObservation>>(nameof(IChecker.Applied), static checker => checker.Applied);
        Requested = HandlersOf<Action<int, ServerRequest>>(nameof(IChecker.Requested), static checker => checker.Requested);
        Queried = HandlersOf<Handler<QueryObservation>>(nameof(IChecker.Queried), static checker => checker.Queried);
        Replied = HandlersOf<Handler<ReplyObservation>>(nameof(IChecker.Replied), static checker => checker.Replied);

        T[] HandlersOf<T>(string methodName, Func<IChecker, T> handlerOf) =>
            [.. checkers.Where((_, i) => Implements(maps[i], methodName)).Select(handlerOf)];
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
    private static bool Implements(InterfaceMapping map, string methodName)
    {
        int at =
            Array.FindIndex(map.InterfaceMethods, method => string.Equals(method.Name, methodName, StringComparison.Ordinal));
        return map.TargetMethods[at].DeclaringType != typeof(IChecker);
    }
}
