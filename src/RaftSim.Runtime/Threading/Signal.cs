using System.Runtime.InteropServices;

namespace RaftSim.Runtime;

/// <summary>An auto-reset event that waits without spinning. Any thread may set it, but only one may wait for it.</summary>
/// <remarks>
/// .NET's wait primitives wake a thread while holding a lock that it needs. On a busy machine it then preempts the lock's owner
/// and has to sleep a second time. On Linux this class uses a futex, which needs no lock.
/// </remarks>
/// <param name="mayUseFutex">Whether to use a futex where there is one.</param>
internal sealed partial class Signal(bool mayUseFutex = true)
{
    private const int Clear = 0;
    private const int IsSet = 1;
    private const int Awaited = 2;

    // FUTEX_WAIT_PRIVATE and FUTEX_WAKE_PRIVATE. Source: futex(2).
    private const int FutexWait = 128;
    private const int FutexWake = 129;

    // Pinned, because the kernel identifies a futex by its address.
    private readonly int[] _state = GC.AllocateArray<int>(1, pinned: true);

    // The futex syscall number; 0 if unavailable.
    private readonly int _futexSyscall = (mayUseFutex && OperatingSystem.IsLinux(), RuntimeInformation.ProcessArchitecture) switch
    {
        (true, Architecture.X64) => 202,
        (true, Architecture.Arm64) => 98,
        _ => 0,
    };

    /// <summary>Ends the current wait, or else the next one.</summary>
    public unsafe void Set()
    {
        if (Interlocked.Exchange(ref _state[0], IsSet) != Awaited)
        {
            return;
        }

        if (_futexSyscall != 0)
        {
            _ = Syscall(_futexSyscall, ref _state[0], FutexWake, 1, null);
            return;
        }

        lock (_state)
        {
            Monitor.Pulse(_state);
        }
    }

    /// <summary>Waits until the signal is set or the timeout elapses, and resets it. May return early.</summary>
    public void Wait(int milliseconds = Timeout.Infinite)
    {
        if (Interlocked.CompareExchange(ref _state[0], Awaited, Clear) == Clear)
        {
            Sleep(milliseconds);
        }

        Interlocked.Exchange(ref _state[0], Clear);
    }

    private unsafe void Sleep(int milliseconds)
    {
        if (_futexSyscall != 0)
        {
            long* secondsAndNanos = stackalloc long[] { milliseconds / 1_000, milliseconds % 1_000 * 1_000_000L };
            _ = Syscall(
                _futexSyscall, ref _state[0], FutexWait, Awaited, milliseconds == Timeout.Infinite ? null : secondsAndNanos);
            return;
        }

        lock (_state)
        {
            if (Volatile.Read(ref _state[0]) == Awaited)
            {
                Monitor.Wait(_state, milliseconds);
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static unsafe partial long Syscall(long number, ref int word, long operation, long value, long* timeout);
}
