using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>
/// The thread pool, timers and random numbers of a client, or of the engine or the services of one incarnation of a server. Each
/// work item is an event of the world, after a random delay, so the seed decides their order. A work item is never interrupted.
/// </summary>
internal sealed class SimProcess
{
    /// <summary>The invariant that all work of a process is an event of its world.</summary>
    public const string StaysInSimulation = "stays-in-simulation";

    /// <summary>Why code that needs the startup hook cannot run, and the remedy.</summary>
    public const string LacksHook = "the startup hook of RaftSim.Simulation has not run, which hosts, channels and Task.Yield "
        + "need. Add that package to the test's project, or RaftSim.Simulation to the STARTUP_HOOKS of its runtime configuration";

    // On a slow server, a thread may lose its processor for as long as many iterations take.
    private const int StarvedPerMille = 100;
    private const int StarvedSteps = 16;

    private static readonly Duration _usualDelay = Duration.Microseconds(20);
    private static readonly Duration _lateDelay = Duration.Milliseconds(3);
    private static readonly AsyncLocal<SimProcess?> _flow = new(DetectEscape);

    [ThreadStatic]
    private static SimProcess? _current;

    private readonly World _world;
    private readonly SimServer? _server;
    private readonly int _incarnation;
    private readonly SimClock _clock;
    private readonly Draw _draw;
    private readonly int _latePerMille;
    private readonly RuntimeInternals.WorkQueue _queue;
    private readonly ExecutionContext _context;
    private readonly Queue<Action> _deferred = new();
    private readonly List<object> _paused = [];
    private ulong _draws;
    private bool _isCallingSimulator;

    private SimProcess(World world, SimServer? server, string name, Draw draw, bool runsUserCode)
    {
        RuntimeInternals.RequireSupported();
        _world = world;
        _server = server;
        _incarnation = server?.Incarnation ?? 0;
        _clock = server?.Clock ?? default;
        _draw = draw;
        _latePerMille = runsUserCode ? 0 : _draw.Below(ProcessKey.Load, 3) switch { 0 => 0, 1 => 5, _ => 50 };
        _queue = new(runsUserCode ? draw.Stream() : null);
        _context = NewContext();
        Name = name;
        RunsUserCode = runsUserCode;
        Time = new(this);
        if (runsUserCode)
        {
            EscapeListener.Start();
            world.Loop.UserCode.HasProcess = true;
        }
    }

    /// <summary>The process whose code is running; <see langword="null"/> for none.</summary>
    public static SimProcess? Running => _current;

    /// <summary>The process whose code is running.</summary>
    public static SimProcess Current =>
        _current ?? throw new InvalidOperationException("simulated code runs outside its simulation");

    /// <summary>The subject of a sentence about the process.</summary>
    public string Name { get; }

    /// <summary>Whether the code is the user's, whose timers are exact, and which is watched for real timers and hangs.</summary>
    public bool RunsUserCode { get; }

    public Random Random => field ??= new(_draw.Below(ProcessKey.RandomSeed, int.MaxValue));

    public SimTimeProvider Time { get; }

    /// <summary>Whether the process has ended, so that none of its code runs again.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>How much longer than usual half of the work items wait that are queued now.</summary>
    public Duration Starvation { get; set; }

    /// <summary>The monotonic clock.</summary>
    public MonoTime Now => _clock.At(_world.Timeline.Now);

    public WallTime WallClock => (_server?.WallClockOrigin ?? new(Processes.WallClockStart)) + new Duration(Now.Nanos);

    // A pause that ends early resets only the second time. A process that is still stopping ignores the pauses of the next one.
    private bool IsPaused => _server is { } server
        && Math.Min(server.PausedUntil, server.BusyUntil) > _world.Timeline.Now && server.Incarnation == _incarnation;

    public static SimProcess OfEngine(World world, SimServer server) =>
        new(world, server, $"server {server.Number}", DrawOf(world, RandomStream.Process, server), runsUserCode: false);

    public static SimProcess OfServices(World world, SimServer server) =>
        new(world, server, $"a service of server {server.Number}", DrawOf(world, RandomStream.ServiceProcess, server),
            runsUserCode: true);

    /// <summary>Creates a process that never crashes or pauses, and whose clock is right.</summary>
    public static SimProcess OfClient(World world, string name, int number) =>
        new(world, server: null, name, Draw.Of(world.Seed, RandomStream.ClientProcess).At(number), runsUserCode: true);

    public Draw NextDraw() => _draw.At(++_draws);

    /// <summary>Drops all work. No continuation, timer or <see langword="finally"/> block runs after this.</summary>
    public void End() => HasEnded = true;

    /// <summary>Fails the world once the running code has returned, because that code may catch any exception.</summary>
    public ViolationException Fail(string invariant, string problem) =>
        _world.Loop.FailSoon(new(invariant, $"{Name} {problem}"));

    /// <summary>Fails the world, because the code does something that the seed does not decide.</summary>
    public void FailAsEscaped(string how) => Fail(StaysInSimulation, $"has escaped the simulation: {how}");

    /// <summary>Returns whether the caller may use the world for this process. If not, the world has failed.</summary>
    public bool RequireRunning()
    {
        // The simulator itself has no process.
        bool isRunning = _current == this || (_current is null && _flow.Value is null);
        if (!isRunning)
        {
            FailAsMisplaced();
        }

        return isRunning;
    }

    /// <summary>Queues code.</summary>
    public void Post(Action action) => PostItem(action);

    /// <summary>Queues an <see cref="Action"/>, or a work item of the thread pool.</summary>
    public void PostItem(object work)
    {
        Draw draw = NextDraw();
        Duration mean = draw.PerMille(WorkKey.IsLate, _latePerMille) ? _lateDelay : _usualDelay;
        if (_server?.StepMean > Duration.Zero && draw.PerMille(WorkKey.IsStarved, StarvedPerMille))
        {
            mean = _server.StepMean * StarvedSteps;
        }

        Duration starved = Starvation > Duration.Zero && draw.PerMille(WorkKey.IsHeld, 500) ? Starvation : Duration.Zero;
        _world.Loop.Schedule(_world.Timeline.Now + (draw.Around(WorkKey.Delay, mean) + starved).Nanos, work, this);
    }

    /// <summary>Calls the simulator, outside this process, at a time of its clock.</summary>
    public void CallAt(MonoTime time, Action action) => _world.Loop.Schedule(_clock.SimTimeOf(time), action);

    /// <summary>Calls the simulator, outside this process, as soon as the running code has returned.</summary>
    public void Defer(Action action) => _deferred.Enqueue(action);

    /// <summary>Runs what <see cref="PostItem"/> takes: now, or after a pause.</summary>
    public void Run(object work)
    {
        if (HasEnded)
        {
            return;
        }

        if (IsPaused)
        {
            _paused.Add(work);
            _world.Loop.ScheduleResume(_server!);
            return;
        }

        using Scope scope = Enter();
        using UserCodeWatch.Call call = RunsUserCode ? _world.Loop.UserCode.Enter(this) : default;
        try
        {
            if (work is Action action)
            {
                action();
            }
            else if (RunsUserCode)
            {
                EscapeListener.Execute(this, work);
            }
            else
            {
                RuntimeInternals.Execute(work);
            }
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            Fail(SimEventLoop.NothingThrows, $"threw {exception}");
        }
    }

    /// <summary>Continues after a pause. Some of the work that has waited runs before the server's loop does.</summary>
    public void Resume()
    {
        object[] waiting = [.. _paused];
        _paused.Clear();
        foreach (object work in waiting)
        {
            if (NextDraw().PerMille(WorkKey.PrecedesLoop, 300))
            {
                Run(work);
            }
            else
            {
                PostItem(work);
            }
        }
    }

    /// <summary>Makes this the current process, until the result is disposed.</summary>
    public Scope Enter() => new(this);

    // The context flows with every await. If it arrives where this process is not running, the code has left the simulation.
    private static void DetectEscape(AsyncLocalValueChangedArgs<SimProcess?> change)
    {
        if (change is { ThreadContextChanged: true, CurrentValue: { } process } && process != _current)
        {
            process.FailAsMisplaced();
        }
    }

    private static Draw DrawOf(World world, RandomStream stream, SimServer server) =>
        Draw.Of(world.Seed, stream).At(server.Number).At(server.Incarnation);

    private void FailAsMisplaced()
    {
        if (!RunsUserCode)
        {
            Fail(StaysInSimulation, $"has left the simulation for another thread:\n{Environment.StackTrace}");
        }
        else if (_current is { } other)
        {
            FailAsEscaped($"it is resumed by {other.Name}{(CallSite.Find() is { } site ? $", {site}" : "")}. Servers and clients "
                + "must not share a task, a channel, a semaphore or a client. In a fake, use a lock, and wait with Task.Delay");
        }
        else
        {
            FailAsEscaped(RuntimeInternals.CapturesGlobalQueue
                ? "it continues on another thread. Use Task.Run in place of a thread or LongRunning, and a fake for real I/O"
                : $"it continues on another thread, perhaps because {LacksHook}");
        }
    }

    private ExecutionContext NewContext()
    {
        ExecutionContext outer = ExecutionContext.Capture()!;
        _flow.Value = this;
        ExecutionContext own = ExecutionContext.Capture()!;
        ExecutionContext.Restore(outer);
        return own;
    }

    private void Leave()
    {
        Time.SuppressFinalizers();
        while (_queue.Take() is { } item)
        {
            PostItem(item);
        }

        // Inside another process, the exception would reach the user's code.
        if (_current is null)
        {
            _world.Loop.ThrowIfFailing();
        }

        // A request may make the server's loop enter and leave the services, and their next request must wait for that loop.
        if (RunsUserCode && _isCallingSimulator)
        {
            return;
        }

        _isCallingSimulator = true;
        while (_deferred.TryDequeue(out Action? action))
        {
            action();
        }

        _isCallingSimulator = false;
    }

    /// <summary>The time in which a thread runs the code of a process.</summary>
    internal readonly ref struct Scope
    {
        private readonly SimProcess _process;
        private readonly SimProcess? _outerProcess = _current;
        private readonly ExecutionContext _outerContext = ExecutionContext.Capture()!;
        private readonly SynchronizationContext? _outerSynchronization = SynchronizationContext.Current;
        private readonly RuntimeInternals.ThreadSettings _outerSettings;

        // Without a synchronization context, continuations run inline where they would in production.
        public Scope(SimProcess process)
        {
            _process = process;
            _current = process;
            _outerSettings = process._queue.Attach();
            SynchronizationContext.SetSynchronizationContext(null);
            ExecutionContext.Restore(process._context);
        }

        public void Dispose()
        {
            _current = _outerProcess;
            _outerSettings.Restore();
            SynchronizationContext.SetSynchronizationContext(_outerSynchronization);
            ExecutionContext.Restore(_outerContext);
            _process.Leave();
        }
    }

    private static class ProcessKey
    {
        public const ushort Load = 1;
        public const ushort RandomSeed = 2;
    }

    private static class WorkKey
    {
        public const ushort Delay = 1;
        public const ushort IsLate = 2;
        public const ushort PrecedesLoop = 3;
        public const ushort IsStarved = 4;
        public const ushort IsHeld = 5;
    }
}
