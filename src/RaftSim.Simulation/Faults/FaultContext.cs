using System.Buffers.Binary;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Recovery;

namespace RaftSim.Simulation.Faults;

/// <summary>The context of one fault injection. Its target and severity depend only on its draw.</summary>
internal sealed class FaultContext(
    World world, FaultInjector injector, FaultBudget budget, Decision decision, Draw draw)
{
    private const int FloodBytes = 3 * sizeof(ulong);
    private static readonly Duration _queryInterval = Duration.Milliseconds(5);
    private static readonly Duration _pollInterval = Duration.Milliseconds(100);
    private static readonly Duration _queryPeriodMax = Duration.Seconds(3);

    // The decision that caused this injection; all consequences are attributed to it.
    private readonly int? _cause = world.Filter.Cause;

    public World World { get; } = world;

    public FaultBudget Budget { get; } = budget;

    public Draw Draw { get; } = draw;

    public Decision Decision { get; } = decision;

    /// <summary>A random server.</summary>
    public int Server => Draw.Below(InjectionKey.Server, World.ServerCount);

    /// <summary>The leader in half of all cases, otherwise a random server.</summary>
    public int LeaderOrServer => Draw.PerMille(InjectionKey.PrefersLeader, 500) && World.Leader is int leader ? leader : Server;

    /// <summary>Returns a random server other than the given one; there must be another one.</summary>
    public int Other(int server) => (server + 1 + Draw.Below(InjectionKey.Other, World.ServerCount - 1)) % World.ServerCount;

    /// <summary>
    /// How long the fault lasts: 3 s on average, in some worlds a tenth of that, in others many times as long.
    /// </summary>
    public Duration Span => Draw.Around(InjectionKey.Span, injector.MeanDuration);

    /// <summary>Returns a random group of servers that contains at least one, but not all.</summary>
    public int[] RandomSubset()
    {
        int size = 1 + Draw.Below(SideKey.Size, World.ServerCount - 1);
        return Shuffled()[..size];
    }

    /// <summary>Returns all servers in a random order.</summary>
    public int[] Shuffled()
    {
        int[] servers = [.. Enumerable.Range(0, World.ServerCount)];
        for (ushort i = 0; i < servers.Length; i++)
        {
            int other = i + Draw.Below((ushort)(InjectionKey.Order + i), servers.Length - i);
            (servers[i], servers[other]) = (servers[other], servers[i]);
        }

        return servers;
    }

    /// <inheritdoc cref="MemberChangeTracker"/>
    public MemberChangeTracker MemberChanges => injector.MemberChanges;

    /// <inheritdoc cref="FaultInjector.Recoveries"/>
    public RecoveredIndexes Recoveries => injector.Recoveries;

    /// <inheritdoc cref="FaultInjector.AccessControlOf"/>
    public SimAccessControl? AccessControlOf(int server) => injector.AccessControlOf(server);

    /// <summary>Replays the responses of earlier terms to a server; returns false if none can arrive.</summary>
    public bool ReplayResponses(int server) => injector.Responses?.Replay(server) == true;

    /// <summary>Whether the kind of this fault was requested by name and has not been injected yet.</summary>
    public bool MustInject => injector.MustInject(Decision.Fault);

    /// <summary>
    /// Whether faults of zones, replicas and upgrades may be injected. A world that has none of these stays as it was before such
    /// faults existed, unless the faults were requested by name.
    /// </summary>
    public bool AllowsPolicyFaults => World.Membership.IsHeterogeneous || injector.IsExplicit;

    /// <summary>Counts this injection when it first has an effect, and only once.</summary>
    public Action OnEffect { get; } = world.CountOnce(decision.Fault);

    /// <summary>Returns another such callback, for a fault with several injections that are counted separately.</summary>
    public Action NewEffectCounter() => World.CountOnce(Decision.Fault);

    /// <summary>Counts an effect immediately. If there are several injections, each one counts.</summary>
    public void CountEffect() => World.Faults.Increment(Decision.Fault);

    /// <summary>Restarts a server later, by default after <see cref="Span"/>.</summary>
    public void RestartLater(int server, Duration? span = null) => injector.RestartLater(server, span ?? Span, _cause);

    /// <summary>
    /// Lets clients that are still connected to a server query it repeatedly for a while. If the others have a new leader
    /// meanwhile, the server must not serve the queries. Different draws give different queries, because otherwise the results
    /// could not be distinguished.
    /// </summary>
    public void KeepQuerying(int server, Duration span, Draw draw)
    {
        Duration end = World.Now + (span < _queryPeriodMax ? span : _queryPeriodMax);
        ulong count = 0;
        Send();

        void Send()
        {
            byte[] query = new byte[sizeof(ulong)];
            BinaryPrimitives.WriteUInt64LittleEndian(query, Prng.Hash(draw.Key, ++count));
            this.Send(server, new QueryRequest(query));
            if (World.Now < end)
            {
                Later(draw.At(count).Around(FaultPartKey.QueryGap, _queryInterval), Send);
            }
        }
    }

    /// <summary>
    /// Sends a burst of commands to a server that is up. Each has a number of extra bytes. All commands differ from each other
    /// and from those of the workload.
    /// </summary>
    public void Flood(int server, int count, int bytes)
    {
        for (int i = 0; i < count && World.IsUp(server); i++)
        {
            byte[] payload = new byte[FloodBytes + bytes];
            BinaryPrimitives.WriteUInt64LittleEndian(payload, ulong.MaxValue);
            BinaryPrimitives.WriteUInt64LittleEndian(payload.AsSpan(sizeof(ulong)), Draw.Key);
            BinaryPrimitives.WriteUInt64LittleEndian(payload.AsSpan(2 * sizeof(ulong)), (ulong)i);
            Send(server, new ProposeRequest(payload));
        }
    }

    /// <summary>Runs an action later, unless the fault phase has ended by then.</summary>
    public void Later(Duration span, Action action) => injector.Later(span, _cause, action);

    /// <summary>
    /// Runs an action as soon as a condition is true, unless that takes longer than a timeout or the fault phase ends first.
    /// </summary>
    public void When(Func<bool> condition, Duration timeout, Action action)
    {
        Duration end = World.Now + timeout;
        Poll();

        void Poll()
        {
            if (condition())
            {
                action();
            }
            else if (World.Now < end)
            {
                Later(_pollInterval, Poll);
            }
        }
    }

    /// <summary>
    /// Records that servers may seem dead until the fault ends: after <see cref="Span"/> by default, or when the fault phase
    /// ends. <paramref name="isCut"/> means that the only reason is links that are cut for that time.
    /// </summary>
    public void Impair(ReadOnlySpan<int> servers, Action end, Duration? span = null, bool isCut = false)
    {
        int[] impaired = servers.ToArray();
        World.Links.Impair(impaired, isCut);
        injector.EndLater(span ?? Span, _cause, () =>
        {
            end();
            World.Links.Recover(impaired, isCut);
        });
    }

    /// <summary>Registers a trigger for 15 s on average, or until the fault phase ends.</summary>
    public void AddTrigger(IFaultTrigger trigger)
    {
        injector.Add(trigger);
        trigger.Provoke();
        injector.EndLater(Draw.Around(TriggerKey.TriggerSpan, Duration.Seconds(15)), _cause, () => injector.Remove(trigger));
    }

    /// <summary>Runs an action later, or when the fault phase ends if that is sooner.</summary>
    public void EndLater(Duration span, Action action) => injector.EndLater(span, _cause, action);

    /// <summary>
    /// Crashes a server that is up, with the given kind of data loss, and restarts it later. Returns false if it is
    /// down.
    /// </summary>
    public bool CrashAndRestart(int server, Duration down, SimDiskCrash loss = SimDiskCrash.Any)
    {
        bool isUp = World.IsUp(server);
        if (isUp)
        {
            World.Crash(server, loss);
            injector.RestartLater(server, down, _cause);
        }

        return isUp;
    }

    /// <summary>Kills a server that is up, and restarts it later; returns false if it is down.</summary>
    public bool KillAndRestart(int server, Duration down)
    {
        bool isUp = World.IsUp(server);
        if (isUp)
        {
            World.Kill(server);
            injector.RestartLater(server, down, _cause);
        }

        return isUp;
    }

    /// <summary>
    /// Stops a server that is up, and restarts it later; returns false if it is down. In half of the cases the server shuts down
    /// gracefully, otherwise it is killed.
    /// </summary>
    public bool StopAndRestart(int server, Duration down)
    {
        if (!Draw.At(server).PerMille(FaultPartKey.IsGraceful, 500))
        {
            return KillAndRestart(server, down);
        }

        bool isUp = World.IsUp(server);
        World.Processes.Shutdown(server, () => injector.RestartLater(server, down, _cause));
        return isUp;
    }

    /// <summary>Sends a request to a server, if the server is up.</summary>
    public SimRequest? Send(int server, ServerRequest request) => World.IsUp(server) ? World.Call(server, request) : null;

    /// <summary>Runs a story in a separate world, whose violations fail this one, and counts that as the effect.</summary>
    public void RunInOtherWorld(World other, string description, Action story)
    {
        other.Tracer.Trace = World.Trace;
        other.Loop.IsCancelled = World.Loop.IsCancelled;
        World.Log($"in another world, {description}");
        try
        {
            story();
        }
        catch (SimulationFailedException failed) when (failed.Result is { Violation: { } violation })
        {
            throw new ViolationException(violation.Checker, $"in another world, {violation.Explanation}");
        }

        World.Log("the other world has ended");
        World.Tracer.Include(other);
        CountEffect();
    }

    // Draw keys for a fault that divides the servers into two sides.
    private abstract class SideKey : InjectionKey
    {
        public const ushort Size = 4;
    }
}
