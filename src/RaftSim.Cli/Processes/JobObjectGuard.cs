using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace RaftSim.Cli.Processes;

/// <summary>
/// The guard on Windows: a job object whose processes are killed when its only handle is closed, as happens when this process
/// dies. This process is itself in the job, so its descendants are in it from their creation.
/// </summary>
internal sealed partial class JobObjectGuard : ICommandGuard
{
    private const int BasicProcessIdList = 3;
    private const int ExtendedLimitInformation = 9;
    private const uint KillOnJobClose = 0x2000;

    // The handle is never closed explicitly, because that could kill this process, too.
    private readonly nint _job = CreateJobObject(0, 0);

    /// <summary>Puts this process into a new job.</summary>
    public JobObjectGuard()
    {
        if (_job == 0 || !TrySetLimits(KillOnJobClose) || !AssignProcessToJobObject(_job, GetCurrentProcess()))
        {
            throw new UsageException(
                $"var lock: cannot create the job object that ends the command with it: {Marshal.GetLastPInvokeErrorMessage()}");
        }
    }

    /// <inheritdoc/>
    public Process Start(ProcessStartInfo start) => Process.Start(start)!;

    /// <inheritdoc/>
    public void OnCommandExited()
    {
        // A job does not know its processes by their IDs.
    }

    /// <inheritdoc/>
    public void KillDescendants()
    {
        // Loops, because a process may start another just before it is killed.
        HashSet<int> handled = [Environment.ProcessId];
        while (ListProcesses().Except(handled).ToList() is { Count: > 0 } more)
        {
            handled.UnionWith(more);
            more.ForEach(KillAndWait);
        }
    }

    /// <summary>Lets this process end with its own exit code.</summary>
    public void Dispose() => _ = TrySetLimits(0);

    private static void KillAndWait(int id)
    {
        try
        {
            using Process process = Process.GetProcessById(id);
            process.Kill();
            process.WaitForExit();
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException or Win32Exception)
        {
            // It has ended meanwhile, or belongs to another user.
        }
    }

    // JOBOBJECT_BASIC_PROCESS_ID_LIST has two counts of 4 bytes, and then the IDs. A list that is too long is truncated.
    private IEnumerable<int> ListProcesses()
    {
        nint[] list = new nint[4_096];
        _ = QueryInformationJobObject(_job, BasicProcessIdList, list, list.Length * nint.Size, returnedLength: 0);
        int count = MemoryMarshal.Cast<nint, int>(list.AsSpan())[1];
        return list.Skip(2 * sizeof(int) / nint.Size).Take(count).Select(static id => (int)id);
    }

    private bool TrySetLimits(uint flags) =>
        SetInformationJobObject(_job, ExtendedLimitInformation, new() { Flags = flags }, Marshal.SizeOf<ExtendedLimits>());

    [LibraryImport("kernel32.dll", EntryPoint = "CreateJobObjectW", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial nint CreateJobObject(nint attributes, nint name);

    [LibraryImport("kernel32.dll", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool SetInformationJobObject(nint job, int informationClass, in ExtendedLimits limits, int length);

    [LibraryImport("kernel32.dll")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool QueryInformationJobObject(
        nint job, int informationClass, [In, Out] nint[] information, int length, nint returnedLength);

    [LibraryImport("kernel32.dll", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool AssignProcessToJobObject(nint job, nint process);

    [LibraryImport("kernel32.dll")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial nint GetCurrentProcess();

    // JOBOBJECT_EXTENDED_LIMIT_INFORMATION of winnt.h.
    [StructLayout(LayoutKind.Sequential)]
    private struct ExtendedLimits
    {
        public long ProcessTime, JobTime;
        public uint Flags;
        public nuint WorkingSetMin, WorkingSetMax;
        public uint ActiveProcesses;
        public nuint Affinity;
        public uint PriorityClass, SchedulingClass;
        public ulong Reads, Writes, OtherOperations, BytesRead, BytesWritten, OtherBytes;
        public nuint ProcessMemory, JobMemory, PeakProcessMemory, PeakJobMemory;
    }
}
