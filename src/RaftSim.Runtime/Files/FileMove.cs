using System.Runtime.InteropServices;

namespace RaftSim.Runtime;

/// <summary>Renames files. On Windows it waits for other programs that hold them, such as virus scanners.</summary>
internal static partial class FileMove
{
    /// <summary>The number of repetitions while another program holds a file. They take 2.5 s in total.</summary>
    public const int RepeatsMax = 8;

    private const int ReplaceExisting = 1;
    private const int WriteThrough = 8;
    private const int HResultOfWindows = unchecked((int)0x80070000);
    private const int SharingViolation = HResultOfWindows | 32;
    private const int LockViolation = HResultOfWindows | 33;
    private const int LongPath = 260;

    /// <summary>
    /// Renames a file over another one. On Windows the new name is durable when this returns, elsewhere after the next
    /// sync of the folder.
    /// </summary>
    public static void Move(string from, string to)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.Move(from, to, overwrite: true);
        }
        else if (!MoveFile(Extended(from), Extended(to), ReplaceExisting | WriteThrough))
        {
            int error = Marshal.GetLastPInvokeError();
            throw new IOException($"{new Win32Exception(error).Message} {to}", HResultOfWindows | error);
        }
    }

    /// <summary>Whether another program holds the file and will probably release it soon.</summary>
    public static bool IsHeld(Exception e) =>
        e.HResult is SharingViolation or LockViolation
        || (OperatingSystem.IsWindows() && e.HResult == (HResultOfWindows | 5));

    /// <summary>Waits before a repetition, twice as long each time.</summary>
    /// <param name="repeats">The number of repetitions so far.</param>
    public static void Wait(int repeats)
    {
        using ManualResetEventSlim never = new();
        never.Wait(TimeSpan.FromMilliseconds(10 << repeats));
    }

    private static string Extended(string path) =>
        path.Length < LongPath || path.StartsWith(@"\\", StringComparison.Ordinal) ? path : @"\\?\" + path;

    [LibraryImport("kernel32", EntryPoint = "MoveFileExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool MoveFile(string from, string to, int flags);
}
