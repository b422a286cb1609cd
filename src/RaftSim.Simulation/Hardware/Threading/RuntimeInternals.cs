using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RaftSim.Simulation;

/// <summary>
/// Every use of a private member of .NET. Only a <c>SimProcess</c> and the code in it come here, so real servers never do.
/// </summary>
internal static class RuntimeInternals
{
    /// <summary>The runtime's timer, which DotNext creates through an <see cref="UnsafeAccessorAttribute"/>.</summary>
    public const string TimerType = "System.Threading.TimerQueueTimer";

    /// <summary>The field in which that timer records that it has fired.</summary>
    public const string TimerFiredField = "_everQueued";

    // The trimmer warns about a type that reflection finds by a name without its assembly.
    private const string InCoreLibrary = ", System.Private.CoreLib";
    private const string LocalsType = "System.Threading.ThreadPoolWorkQueueThreadLocals" + InCoreLibrary;
    private const string LocalQueueType = "System.Threading.ThreadPoolWorkQueue+WorkStealingQueue";
    private const string TickStateType = "System.Threading.PeriodicTimer+State" + InCoreLibrary;
    private const string FileIoType = "Microsoft.Win32.SafeHandles.SafeFileHandle+ThreadPoolValueTaskSource" + InCoreLibrary;

    // With more processors than this, each thread that has a local queue also has a global one.
    private const int ProcessorsOfOneGlobalQueue = 32;

    private static readonly Lazy<string?> _problem = new(static () => FindProblem(SelfTest));

    /// <summary>Whether a <see cref="WorkQueue"/> also gets what channels and <see cref="Task.Yield"/> queue.</summary>
    public static bool CapturesGlobalQueue { get; private set; }

    /// <summary>
    /// Makes the thread pool choose the layout of a large machine, if it has not started yet. Nothing else sees the wrong count.
    /// </summary>
    public static void GiveEachThreadAGlobalQueue()
    {
        int count = Environment.ProcessorCount;
        try
        {
            ProcessorCount(null) = Math.Max(count, ProcessorsOfOneGlobalQueue + 1);
            try
            {
                RuntimeHelpers.RunClassConstructor(TypeOf("System.Threading.ThreadPoolWorkQueue" + InCoreLibrary).TypeHandle);
            }
            finally
            {
                ProcessorCount(null) = count;
            }
        }
        catch (Exception e) when (e is MissingMemberException or TypeLoadException)
        {
            // The program's other tests must still run. Code that needs the queue is refused.
        }
    }

    /// <summary>Throws <see cref="NotSupportedException"/>, with one line, unless this runtime has what is used here.</summary>
    public static void RequireSupported()
    {
        if (_problem.Value is { } problem)
        {
            throw new NotSupportedException(problem);
        }
    }

    /// <summary>Returns the line that describes why a self-test fails; <see langword="null"/> if it passes.</summary>
    public static string? FindProblem(Action selfTest)
    {
        try
        {
            selfTest();
            return null;
        }
        catch (Exception e) when (e is MissingMemberException or TypeLoadException or TypeInitializationException
            or NotSupportedException)
        {
            return $"the simulator cannot run tasks on {RuntimeInformation.FrameworkDescription}, because it relies on private "
                + $"members of .NET 11: {e.GetBaseException().Message.ReplaceLineEndings(" ").TrimEnd('.')}. Run the test on "
                + ".NET 11 without Native AOT, or use a later version of RaftSim";
        }
    }

    /// <summary>Executes a work item, as the thread pool would.</summary>
    public static void Execute(object item)
    {
        if (item is Task task)
        {
            ExecuteDirectly(task, null);
        }
        else
        {
            ((IThreadPoolWorkItem)item).Execute();
        }
    }

    /// <summary>Returns whether a work item reads or writes a file, and if so, closes that file.</summary>
    public static bool TryCloseFileOf(object item)
    {
        bool isFileIo = item is not Task && item.GetType().DeclaringType == typeof(SafeFileHandle);
        (isFileIo ? FileOf(item) : null)?.Dispose();
        return isFileIo;
    }

    /// <summary>Takes the state of a <see cref="PeriodicTimer"/>, which refers to that timer only while it is awaited.</summary>
    public static bool TrySuppressFinalizerOfAwaitedTimer(object state)
    {
        if (OwnerOf(state) is not { } timer)
        {
            return false;
        }

#pragma warning disable CA1816
        GC.SuppressFinalize(timer);
#pragma warning restore CA1816
        return true;
    }

    /// <summary>The timer of a source. No public member gives a linked source a <see cref="TimeProvider"/>.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_timer")]
    public static extern ref ITimer? TimerOf(CancellationTokenSource source);

    private static void SelfTest()
    {
        using CancellationTokenSource source = new();
        _ = TimerOf(source);
        FieldOf(TypeOf(TimerType + InCoreLibrary), TimerFiredField);
        FieldOf(TypeOf(FileIoType), "_fileHandle");
        FieldOf(TypeOf(TickStateType), "_owner");

        WorkQueue queue = new(sharedRandom: new(0));
        ThreadSettings outer = queue.Attach();
        Task task = Task.Run(static () => { }, CancellationToken.None);
        ThreadPool.UnsafeQueueUserWorkItem(static _ => { }, state: 0, preferLocal: false);
        outer.Restore();
        Execute(queue.Take() ?? throw new NotSupportedException("a task does not go to its thread's local queue"));
        if (!task.IsCompleted)
        {
            throw new NotSupportedException("a work item does not run its task");
        }

        CapturesGlobalQueue = queue.Take() is not null;
    }

    private static FieldInfo FieldOf(
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicFields
            | DynamicallyAccessedMemberTypes.NonPublicFields)] Type type,
        string name) =>
        type.GetField(name, BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic)
        ?? throw new MissingFieldException(type.FullName, name);

    [return: DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicFields
        | DynamicallyAccessedMemberTypes.NonPublicFields | DynamicallyAccessedMemberTypes.PublicConstructors
        | DynamicallyAccessedMemberTypes.NonPublicConstructors)]
    private static Type TypeOf(
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicFields
            | DynamicallyAccessedMemberTypes.NonPublicFields | DynamicallyAccessedMemberTypes.PublicConstructors
            | DynamicallyAccessedMemberTypes.NonPublicConstructors)] string name) => Type.GetType(name, throwOnError: true)!;

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void ExecuteDirectly(Task task, Thread? poolThread);

    [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "<ProcessorCount>k__BackingField")]
    private static extern ref int ProcessorCount([UnsafeAccessorType("System.Environment" + InCoreLibrary)] object? type);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_fileHandle")]
    private static extern ref SafeFileHandle FileOf([UnsafeAccessorType(FileIoType)] object item);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_owner")]
    private static extern ref PeriodicTimer? OwnerOf([UnsafeAccessorType(TickStateType)] object state);

    [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "t_currentTask")]
    private static extern ref Task? CurrentTask(Task? type);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_isThreadPool")]
    private static extern ref bool IsInPool(Thread thread);

    [UnsafeAccessor(UnsafeAccessorKind.Constructor)]
    [return: UnsafeAccessorType(LocalQueueType)]
    private static extern object NewLocalQueue();

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern object? LocalPop([UnsafeAccessorType(LocalQueueType)] object queue);

    /// <summary>
    /// What decides where a thread's tasks are queued, and whether their continuations run inline. A simulated process sets all
    /// of it, so that its run does not depend on the thread of the test.
    /// </summary>
    public readonly struct ThreadSettings(object? locals, Task? task, bool isInPool)
    {
        /// <summary>The generator behind <see cref="Random.Shared"/>, if the process has replaced that.</summary>
        public (bool IsReplaced, object? Generator) SharedRandom { get; init; }

        public void Restore()
        {
            _ = SharedRandom.IsReplaced ? WorkQueue.ExchangeRandom(SharedRandom.Generator) : null;
            WorkQueue.ExchangeLocals(locals);
            CurrentTask(null) = task;
            IsInPool(Thread.CurrentThread) = isInPool;
        }
    }

    /// <summary>
    /// A local queue of which the thread pool knows nothing. While it is attached to a thread, it receives the tasks and
    /// continuations that this thread queues.
    /// </summary>
    public sealed class WorkQueue
    {
        private readonly object _locals = RuntimeHelpers.GetUninitializedObject(TypeOf(LocalsType));
        private readonly object _local = NewLocalQueue();
        private readonly ConcurrentQueue<object> _global = new();
        private readonly object? _random;

        /// <summary>Creates a queue.</summary>
        /// <param name="sharedRandom">Seeds <see cref="Random.Shared"/> for the work items. Default: it stays as it is.</param>
        public WorkQueue(Prng? sharedRandom = null)
        {
            _random = sharedRandom is null ? null : NewGenerator(sharedRandom);
            LocalsField("workStealingQueue").SetValue(_locals, _local);
            LocalsField("assignedGlobalWorkItemQueue").SetValue(_locals, _global);

            // Its finalizer would pass the remaining items to the pool.
#pragma warning disable CA1816
            GC.SuppressFinalize(_locals);
#pragma warning restore CA1816
        }

        /// <summary>Sets the queues of the calling thread, and returns the previous ones.</summary>
        internal static Func<object?, object?> ExchangeLocals { get; } = CompileExchange(LocalsField("threadLocals"));

        /// <summary>Sets the generator behind <see cref="Random.Shared"/> for the calling thread, in the same way.</summary>
        internal static Func<object?, object?> ExchangeRandom { get; } =
            CompileExchange(FieldOf(TypeOf("System.Random+ThreadSafeRandom" + InCoreLibrary), "t_random"));

        /// <summary>Makes this the queue of the calling thread, until the result is restored.</summary>
        public ThreadSettings Attach()
        {
            ref Task? task = ref CurrentTask(null);
            ref bool isInPool = ref IsInPool(Thread.CurrentThread);
            ThreadSettings outer = new(ExchangeLocals(_locals), task, isInPool)
            {
                SharedRandom = _random is null ? default : (true, ExchangeRandom(_random)),
            };
            task = null;
            isInPool = false;
            return outer;
        }

        /// <summary>Removes an item; <see langword="null"/> if there is none.</summary>
        public object? Take() => LocalPop(_local) ?? (_global.TryDequeue(out object? item) ? item : null);

        private static object NewGenerator(Prng seed)
        {
            Type type = TypeOf("System.Random+XoshiroImpl" + InCoreLibrary);
            object generator = RuntimeHelpers.GetUninitializedObject(type);
            foreach (FieldInfo state in type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic))
            {
                ulong bits = seed.NextUInt64();
                state.SetValue(generator, state.FieldType == typeof(uint) ? (object)unchecked((uint)bits) : bits);
            }

            return generator;
        }

        private static FieldInfo LocalsField(string name) => FieldOf(TypeOf(LocalsType), name);

        // An accessor cannot return a reference to a field of an inaccessible type, and reflection is too slow for each item.
        private static Func<object?, object?> CompileExchange(FieldInfo field)
        {
            if (!RuntimeFeature.IsDynamicCodeSupported)
            {
                throw new NotSupportedException("this program cannot compile code");
            }

            DynamicMethod method = new("Exchange", typeof(object), [typeof(object)], typeof(WorkQueue), skipVisibility: true);
            ILGenerator code = method.GetILGenerator();
            code.Emit(OpCodes.Ldsfld, field);
            code.Emit(OpCodes.Ldarg_0);
            code.Emit(OpCodes.Castclass, field.FieldType);
            code.Emit(OpCodes.Stsfld, field);
            code.Emit(OpCodes.Ret);
            return method.CreateDelegate<Func<object?, object?>>();
        }
    }
}
