using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// What rewritten code calls in place of the base library. Each method has the parameters of the member that it replaces, after
/// the instance, if there is one. The library's own tasks need no substitute, because they go to the queue of the process.
/// </summary>
internal static class Substitutes
{
    private const string Constructor = ".ctor";

    // Keeps the targets of weak handles alive for as long as their process.
    private static readonly ConditionalWeakTable<SimProcess, List<object?>> _weakTargets = [];

    private static SimProcess Process => SimProcess.Current;

    [Replaces(typeof(ThreadPool))]
    public static bool UnsafeQueueUserWorkItem(IThreadPoolWorkItem item, bool _) => Post(item);

    [Replaces(typeof(ThreadPool))]
    public static bool UnsafeQueueUserWorkItem<T>(Action<T> action, T state, bool _) =>
        Post(new Action(() => action(state)));

    [Replaces(typeof(ThreadPool))]
    public static bool QueueUserWorkItem<T>(Action<T> action, T state, bool _) =>
        ThreadPool.QueueUserWorkItem(action, state, preferLocal: true);

    // The exception of an async void method would end the real process.
    [Replaces(typeof(AsyncVoidMethodBuilder), IsInstance = true)]
    public static void SetException(ref AsyncVoidMethodBuilder _, Exception exception) =>
        Process.Fail(SimEventLoop.NothingThrows, $"threw {exception}");

    // DotNext does this for each lock that it disposes. Formatting the simulator's deep stack would take a twentieth of a run.
    [Replaces(typeof(ExceptionDispatchInfo))]
    public static Exception SetCurrentStackTrace(Exception source) => source;

    // Nothing else could run and complete the task.
    [Replaces(typeof(Task), IsInstance = true)]
    public static void Wait(Task task)
    {
        if (!task.IsCompleted)
        {
            Forbid("Task.Wait, for a task that has not completed");
        }

        task.Wait();
    }

    [Replaces(typeof(TimeProvider), "get_System")]
    public static TimeProvider SystemTime() => CurrentTime.Instance;

    [Replaces(typeof(Task))]
    public static Task Delay(TimeSpan delay, CancellationToken token) => Task.Delay(delay, Process.Time, token);

    [Replaces(typeof(Task), IsInstance = true)]
    public static Task WaitAsync(Task task, TimeSpan timeout) => task.WaitAsync(timeout, Process.Time);

    [Replaces(typeof(Task), IsInstance = true)]
    public static Task WaitAsync(Task task, TimeSpan timeout, CancellationToken token) =>
        task.WaitAsync(timeout, Process.Time, token);

    [Replaces(typeof(Task<>), IsInstance = true)]
    public static Task<T> WaitAsync<T>(Task<T> task, TimeSpan timeout, CancellationToken token) =>
        task.WaitAsync(timeout, Process.Time, token);

    [Replaces(typeof(CancellationTokenSource), Constructor)]
    public static CancellationTokenSource NewSource(TimeSpan delay) => new(delay, Process.Time);

    [Replaces(typeof(CancellationTokenSource), IsInstance = true)]
    public static void CancelAfter(CancellationTokenSource source, TimeSpan delay)
    {
        RuntimeInternals.TimerOf(source) ??=
            new SimTimer(Process, static source => ((CancellationTokenSource)source!).Cancel(), source, context: null);
        source.CancelAfter(delay);
    }

    // The library resets only a source with its own kind of timer. A candidate would take the refusal for a lost election.
    [Replaces(typeof(CancellationTokenSource), IsInstance = true)]
    public static bool TryReset(CancellationTokenSource source)
    {
        ref ITimer? timer = ref RuntimeInternals.TimerOf(source);
        timer?.Dispose();
        timer = null;
        return source.TryReset();
    }

    [Replaces(RuntimeInternals.TimerType, Constructor)]
    public static object NewTimer(TimerCallback callback, object state, TimeSpan dueTime, TimeSpan period, bool flowsContext)
    {
        SimTimer timer = new(Process, callback, state, flowsContext ? ExecutionContext.Capture() : null);
        timer.Change(dueTime, period);
        return timer;
    }

    [Replaces(RuntimeInternals.TimerType, RuntimeInternals.TimerFiredField)]
    public static ref bool HasFired(object timer) => ref ((SimTimer)timer).HasFired;

    [Replaces(typeof(Random), Constructor)]
    public static Random NewRandom() => Process.Random;

    [Replaces(typeof(RandomNumberGenerator))]
    public static int GetInt32(int bound) => Process.Random.Next(bound);

    // The hash of an endpoint decides the order of the members, and differs between processes.
    [Replaces(typeof(DnsEndPoint), Constructor)]
    public static DnsEndPoint NewEndPoint(string host, int port) => new StableEndPoint(host, port, default);

    [Replaces(typeof(DnsEndPoint), Constructor)]
    public static DnsEndPoint NewEndPoint(string host, int port, AddressFamily family) => new StableEndPoint(host, port, family);

    // The sizes of pools and dictionaries depend on the number of processors.
    [Replaces(typeof(Environment), "get_ProcessorCount")]
    public static int ProcessorCount() => 4;

    [Replaces(typeof(ConcurrentDictionary<,>), Constructor)]
    public static ConcurrentDictionary<TKey, TValue> NewDictionary<TKey, TValue>()
        where TKey : notnull => new(concurrencyLevel: 1, capacity: 31);

    // A transition between DotNext's states does less if the collector has freed the old state.
    [Replaces(typeof(WeakGCHandle<>), Constructor)]
    public static WeakGCHandle<T> NewWeakHandle<T>(T target, bool tracksResurrection)
        where T : class?
    {
        _weakTargets.GetOrCreateValue(Process).Add(target);
        return new(target, tracksResurrection);
    }

    /// <summary>Called before a member that would leave the simulation, and that has no substitute.</summary>
    public static void Forbid(string call) =>
        throw Process.Fail(SimProcess.StaysInSimulation, $"would leave the simulation, because it calls {call}");

    private static bool Post(object work)
    {
        Process.PostItem(work);
        return true;
    }

    // Code keeps this in static fields, so it must not belong to one process.
    private sealed class CurrentTime : TimeProvider
    {
        public static CurrentTime Instance { get; } = new();

        public override long TimestampFrequency => SimTimeProvider.Frequency;

        public override TimeZoneInfo LocalTimeZone => Process.Time.LocalTimeZone;

        public override long GetTimestamp() => Process.Time.GetTimestamp();

        public override DateTimeOffset GetUtcNow() => Process.Time.GetUtcNow();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            Process.Time.CreateTimer(callback, state, dueTime, period);
    }

    private sealed class StableEndPoint(string host, int port, AddressFamily family) : DnsEndPoint(host, port, family)
    {
        private readonly int _hash = (int)TraceHash.Of(MemoryMarshal.AsBytes(host.ToUpperInvariant().AsSpan()), (ulong)port);

        public override int GetHashCode() => _hash;
    }
}
