using System.ComponentModel;
using System.Runtime.InteropServices;

namespace RaftSim.Runtime;

/// <summary>
/// Renames files. Supports retries on Windows, where other processes such as virus scanners may hold a file open.
/// </summary>
internal static partial class FileMove
{
    /// <summary>The maximum number of retries while another process holds a file. The backoffs total 2.5 s.</summary>
    public const int RetriesMax = 8;

    private const int ReplaceExisting = 1;
    private const int WriteThrough = 8;
    private const int HResultOfWindows = unchecked((int)0x80070000);
    private const int AccessDenied = HResultOfWindows | 5;
    private const int SharingViolation = HResultOfWindows | 32;
    private const int LockViolation = HResultOfWindows | 33;
    private const int LongPath = 260;

    /// <summary>
    /// Renames a file over another one. On Windows the new name is durable when this returns, elsewhere after the next
    /// sync of the directory.
    /// </summary>
    public static void Move(string from, string to)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.Move(from, to, overwrite: true);
        }
        else if (!MoveFileEx(ToExtendedPath(from), ToExtendedPath(to), ReplaceExisting | WriteThrough))
        {
            int error = Marshal.GetLastPInvokeError();
            throw new IOException($"{new Win32Exception(error).Message} {to}", HResultOfWindows | error);
        }
    }

    /// <summary>Whether another process holds the file, which is probably transient.</summary>
    public static bool IsLockedByOtherProcess(Exception e) =>
        e.HResult is SharingViolation or LockViolation
        || (OperatingSystem.IsWindows() && e.HResult == AccessDenied);

    /// <summary>Sleeps before a retry, with exponential backoff.</summary>
    /// <param name="retries">The number of retries so far.</param>
    public static void Backoff(int retries)
    {
        using ManualResetEventSlim never = new();
        never.Wait(TimeSpan.FromMilliseconds(10 << retries));
    }

    private static string ToExtendedPath(string path) =>
        path.Length < LongPath || path.StartsWith(@"\\", StringComparison.Ordinal) ? path : @"\\?\" + path;

    [LibraryImport("kernel32", EntryPoint = "MoveFileExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool MoveFileEx(string from, string to, int flags);
}
