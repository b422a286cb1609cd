using System.Globalization;
using System.Runtime.InteropServices;

namespace RaftSim.Cli.Commands.Vars;

/// <summary>What the <c>var</c> commands need from the operating system, and .NET lacks. On Windows it does nothing.</summary>
internal static partial class Posix
{
    /// <summary>SIGHUP. These numbers are the same on Linux and macOS.</summary>
    public const int HangUp = 1;

    /// <summary>SIGINT.</summary>
    public const int Interrupt = 2;

    /// <summary>SIGQUIT.</summary>
    public const int Quit = 3;

    /// <summary>SIGKILL.</summary>
    public const int Kill = 9;

    /// <summary>SIGTERM.</summary>
    public const int Terminate = 15;

    private const int BrokenPipe = 13;
    private const int SetChildSubreaper = 36;
    private const int NoHang = 1;
    private const short ErrorOrHangUp = 8 | 16;

    /// <summary>Sends a signal, unless the process has ended.</summary>
    public static void Signal(int process, int signal) => _ = OperatingSystem.IsWindows() ? 0 : SendSignal(process, signal);

    /// <summary>Makes this process the parent of each descendant whose own parent ends. Returns whether it worked.</summary>
    public static bool AdoptOrphans() =>
        OperatingSystem.IsLinux() && File.Exists("/proc/self/stat") && Control(SetChildSubreaper, 1, 0, 0, 0) == 0;

    /// <summary>
    /// .NET ignores SIGPIPE, and children would inherit that, so that <c>yes | head</c> fails. A handler is not inherited, so
    /// this sets one that does nothing.
    /// </summary>
    public static void LetChildrenGetPipeSignal()
    {
        if (!OperatingSystem.IsWindows()
            && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "getpid", out nint idle))
        {
            _ = SetHandler(BrokenPipe, idle);
        }
    }

    /// <summary>Whether the standard output is a pipe without a reader. .NET drops what is written to one.</summary>
    public static bool IsOutputClosed()
    {
        PollRequest output = new() { File = 1 };
        return !OperatingSystem.IsWindows() && Poll(ref output, 1, 0) > 0 && (output.Happened & ErrorOrHangUp) != 0;
    }

    /// <summary>Returns the living descendants of this process on Linux, and collects the adopted ones that have ended.</summary>
    /// <param name="awaited">The child whose exit code .NET collects.</param>
    public static List<int> Descendants(int awaited)
    {
        ILookup<int, (int Id, int Parent, bool HasEnded)> children =
            Directory.GetDirectories("/proc").SelectMany(Describe).ToLookup(static process => process.Parent);
        List<int> found = [Environment.ProcessId];
        for (int i = 0; i < found.Count; i++)
        {
            foreach ((int id, _, bool hasEnded) in children[found[i]])
            {
                if (!hasEnded)
                {
                    found.Add(id);
                }
                else if (i == 0 && id != awaited)
                {
                    _ = Collect(id, 0, NoHang);
                }
            }
        }

        return found[1..];
    }

    // The file is "ID (NAME) STATE PARENT ...", and the name may have spaces and parentheses.
    private static (int Id, int Parent, bool HasEnded)[] Describe(string folder)
    {
        try
        {
            return int.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out int id)
                && File.ReadAllText(folder + "/stat").Split(") ")[^1].Split(' ') is [string state, string parent, ..]
                ? [(id, int.Parse(parent, CultureInfo.InvariantCulture), state is "Z")]
                : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int SendSignal(int process, int signal);

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetHandler(int signal, nint handler);

    [LibraryImport("libc", EntryPoint = "prctl")]
    private static partial int Control(int option, nuint first, nuint second, nuint third, nuint fourth);

    [LibraryImport("libc", EntryPoint = "waitpid")]
    private static partial int Collect(int process, nint status, int options);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref PollRequest request, nuint count, int milliseconds);

    [StructLayout(LayoutKind.Sequential)]
    private struct PollRequest
    {
        public int File;
        public short Wanted;
        public short Happened;
    }
}
