using System.Runtime.InteropServices;

namespace RaftSim.Runtime;

/// <summary>
/// Raises the Windows timer resolution to 1 ms until disposed. Otherwise waits last until the next tick, up to 15.6 ms, although
/// a server delays a batch by only 2 ms.
/// </summary>
internal sealed partial class HighResolutionTimers : IDisposable
{
    private const uint Milliseconds = 1;

    private readonly bool _hasBegun = OperatingSystem.IsWindows() && TryBegin();

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_hasBegun)
        {
            _ = TimeEndPeriod(Milliseconds);
        }
    }

    private static bool TryBegin()
    {
        try
        {
            return TimeBeginPeriod(Milliseconds) == 0;
        }
        catch (DllNotFoundException)
        {
            // Nano Server lacks the library.
            return false;
        }
    }

    [LibraryImport("winmm", EntryPoint = "timeBeginPeriod")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial uint TimeBeginPeriod(uint milliseconds);

    [LibraryImport("winmm", EntryPoint = "timeEndPeriod")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial uint TimeEndPeriod(uint milliseconds);
}
