using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace RaftSim.Runtime;

/// <summary>
/// Reads the limits that the operating system sets for this process, and explains the errors that they cause. .NET throws
/// <see cref="OutOfMemoryException"/> also when it cannot start a thread or reserve addresses, while its heap is nearly empty.
/// </summary>
internal static partial class ProcessLimits
{
    // About what a server with peers needs for its threads and libraries. glibc reserves half of it at once for a new thread.
    private const ulong HeadroomBytes = 256 << 20;

    /// <summary>RLIMIT_NOFILE; <see langword="null"/> if there is none.</summary>
    public static ulong? OpenFiles => Read(OperatingSystem.IsMacOS() ? 8 : 7);

    // RLIMIT_NPROC and RLIMIT_AS. On macOS, the first counts no threads, and the second is seldom enforced.
    private static ulong? UserThreads => OperatingSystem.IsLinux() && !Environment.IsPrivilegedProcess ? Read(6) : null;

    private static ulong? AddressBytes => OperatingSystem.IsLinux() ? Read(9) : null;

    /// <summary>
    /// Returns the cause and the way out if the limit on threads or addresses has caused an exception, or one that it wraps.
    /// Otherwise returns <see langword="null"/>.
    /// </summary>
    public static string? Explain(Exception? failure)
    {
        if (failure is not OutOfMemoryException)
        {
            return failure is null ? null : ExplainLoadFailure(failure) ?? Explain(failure.InnerException);
        }

        // Reading a stack trace loads code, so it comes after the test for too few addresses.
        if (FindAddressShortage() is { } shortage)
        {
            return shortage;
        }

        if (IsFromThreadStart(failure))
        {
            return DescribeThreads(UserThreads, GroupThreads());
        }

        // Under a limit, the garbage collector reserves only half of the addresses for the heap.
        return AddressBytes is { } limit && limit / 2 < (ulong)GC.GetGCMemoryInfo().TotalAvailableMemoryBytes
            ? DescribeAddresses(limit)
            : null;
    }

    /// <summary>
    /// Throws <see cref="ServerFailedException"/> if too few addresses are left to start a server. .NET might otherwise abort
    /// with an unrelated message, such as that it has found no libssl.
    /// </summary>
    public static void RequireAddresses()
    {
        if (FindAddressShortage() is { } shortage)
        {
            throw new ServerFailedException(shortage);
        }

        // Loads libssl while there is room for it.
        if (AddressBytes is not null)
        {
            _ = SHA256.HashData(ReadOnlySpan<byte>.Empty);
        }
    }

    /// <summary>Describes a failure to start a thread, with the lower of the limits of the user and the control group.</summary>
    internal static string DescribeThreads(ulong? ofUser, ulong? ofGroup) => "cannot start a thread" + (ofUser, ofGroup) switch
    {
        (null, null) => ": the system has no room for another one. Raise its limit on threads, or free some memory",
        _ when ofGroup is null || ofUser < ofGroup => FormattableString.Invariant(
            $" at the limit of {ofUser} threads for all processes of this user: raise ulimit -u, or LimitNPROC in systemd"),
        _ => FormattableString.Invariant(
            $" at the limit of {ofGroup} threads for this control group: raise TasksMax in systemd, or --pids-limit in Docker"),
    };

    private static string? FindAddressShortage() =>
        AddressBytes is { } limit && PeakAddressBytes() + HeadroomBytes > limit ? DescribeAddresses(limit) : null;

    private static string DescribeAddresses(ulong limit) =>
        FormattableString.Invariant($"out of address space at the limit of {limit >> 20} MiB: ")
        + "remove that limit with ulimit -v unlimited, or LimitAS=infinity in systemd. .NET reserves far more addresses than it "
        + "uses, so limit the memory instead, as with MemoryMax in systemd";

    // .NET reports an assembly that it cannot map as missing, with the assembly's full name in place of a path.
    private static string? ExplainLoadFailure(Exception failure) => failure is FileLoadException or DllNotFoundException
        || (failure is FileNotFoundException { FileName: { } name } && name.Contains(", Version=", StringComparison.Ordinal))
            ? FindAddressShortage()
            : null;

    private static bool IsFromThreadStart(Exception failure) => new StackTrace(failure).GetFrame(0) is { } frame
        && DiagnosticMethodInfo.Create(frame) is { DeclaringTypeName: "System.Threading.Thread" };

    // The line is "VmPeak:  NUMBER kB".
    private static ulong? PeakAddressBytes() => ReadLines("/proc/self/status")
        .Select(static line => line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
        .Max(static words => words is ["VmPeak:", var kibibytes, ..] ? ParseNumber(kibibytes) << 10 : null);

    // Each line is "ID:CONTROLLERS:PATH", without controllers in version 2. The limits of all parent groups apply, too.
    private static ulong? GroupThreads() => (
        from line in ReadLines("/proc/self/cgroup")
        let fields = line.Split(':', 3)
        where fields is [_, "" or "pids", _]
        let names = fields[2].Split('/')
        from depth in Enumerable.Range(1, names.Length)
        from text in ReadLines($"/sys/fs/cgroup/{fields[1]}{string.Join('/', names[..depth])}/pids.max")
        select ParseNumber(text)).Min();

    private static ulong? ParseNumber(string text) =>
        ulong.TryParse(text, CultureInfo.InvariantCulture, out ulong number) ? number : null;

    private static string[] ReadLines(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllLines(path) : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    // RLIM_INFINITY is the largest signed value on macOS, and the largest unsigned one on Linux.
    private static ulong? Read(int resource) =>
        !OperatingSystem.IsWindows() && GetRLimit(resource, out RLimit limits) == 0 && limits.Current < long.MaxValue
            ? limits.Current
            : null;

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetRLimit(int resource, out RLimit limits);

    [StructLayout(LayoutKind.Sequential)]
    private readonly struct RLimit
    {
        public readonly ulong Current;
        public readonly ulong Maximum;
    }
}
