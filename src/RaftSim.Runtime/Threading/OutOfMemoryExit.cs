using System.Runtime.InteropServices;
using System.Text;

namespace RaftSim.Runtime;

/// <summary>
/// Ends the process with one line and the code 1 after an <see cref="OutOfMemoryException"/> that nothing catches. By default
/// .NET would abort. A server's data survives an exit at any moment.
/// </summary>
/// <remarks>
/// The heap may be full, so the line and the C functions are looked up in advance. The console and the handlers of a normal exit
/// would allocate.
/// </remarks>
internal sealed unsafe class OutOfMemoryExit
{
    private const int StandardError = 2;

    private static OutOfMemoryExit? _installed;

#pragma warning disable MA0158 // A Lock allocates when it is contended.
    private readonly object _gate = new();
#pragma warning restore MA0158
    private readonly byte[] _line = Encoding.UTF8.GetBytes(FormattableString.Invariant(
        $"error: out of memory, with a heap limit of {GC.GetGCMemoryInfo().TotalAvailableMemoryBytes >> 20} MiB")
        + ": give the process more memory\n");

    private readonly delegate* unmanaged<int, byte*, nuint, nint> _write =
        (delegate* unmanaged<int, byte*, nuint, nint>)FindFunction("write");

    private readonly delegate* unmanaged<int, void> _exit = (delegate* unmanaged<int, void>)FindFunction("_exit");

    /// <summary>Allows the exit, for the whole process. Idempotent.</summary>
    public static void Install() => LazyInitializer.EnsureInitialized(ref _installed, static () => new());

    /// <summary>Exits if that is allowed, and the exception comes from a lack of memory. Otherwise returns false.</summary>
    public static bool TryExit(Exception? unhandled)
    {
        if (Volatile.Read(ref _installed) is { } exit
            && (LineForLimit(unhandled) ?? exit.LineForHeap(unhandled)) is { } line)
        {
            exit.Exit(line);
        }

        return false;
    }

    /// <summary>
    /// Wraps the method of a server's thread. .NET needs memory to raise <see cref="AppDomain.UnhandledException"/>.
    /// </summary>
    public static ThreadStart Guard(Action run) => () =>
    {
        try
        {
            run();
        }
        catch (OutOfMemoryException e)
        {
            _ = TryExit(e);
            throw;
        }
    };

    private static nint FindFunction(string name) =>
        !OperatingSystem.IsWindows() && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), name, out nint address)
            ? address
            : 0;

    private static byte[]? LineForLimit(Exception? unhandled)
    {
        try
        {
            return ProcessLimits.Explain(unhandled) is { } limit ? Encoding.UTF8.GetBytes($"error: {limit}\n") : null;
        }
        catch (Exception)
        {
            // The explanation allocates and loads code, which fails in several ways if the heap is full.
            return null;
        }
    }

    private byte[]? LineForHeap(Exception? unhandled) => unhandled?.GetBaseException() is OutOfMemoryException ? _line : null;

    // The lock lets only the first thread print.
    private void Exit(byte[] line)
    {
        lock (_gate)
        {
            if (_write is null || _exit is null)
            {
                using Stream error = Console.OpenStandardError();
                error.Write(line);
                Environment.Exit(1);
            }

            fixed (byte* bytes = line)
            {
                _ = _write(StandardError, bytes, (nuint)line.Length);
            }

            _exit(1);
        }
    }
}
