using System.Globalization;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace RaftSim.Runtime;

/// <summary>
/// Adds the owner and a remedy to an error that denies access. .NET names only the path that it has tried, although a directory
/// above it may be the obstacle.
/// </summary>
internal static partial class DeniedAccess
{
    // The modes of access(2).
    private const int Enter = 1;
    private const int Write = 2;
    private const int Read = 4;

    /// <summary>The name of this process's user, or the ID of one without a name, as in a container.</summary>
    public static string User => OperatingSystem.IsWindows() ? Environment.UserName : NameOf(GetUserId());

    /// <summary>Returns the message of an error in a data directory. Other errors than a denial stay as they are.</summary>
    public static string DescribeForDataDirectory(string directory, Exception failure) =>
        IsDenial(failure) && Explain(Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory))) is { } explanation
            ? $"{failure.Message.TrimEnd('.')}. {explanation}"
            : failure.Message;

    /// <summary>Returns the message of an error about a file. Other errors than a denial stay as they are.</summary>
    public static string DescribeForFile(string file, Exception failure)
    {
        if (OperatingSystem.IsWindows() || !IsDenial(failure))
        {
            return failure.Message;
        }

        string path = Path.GetFullPath(file);
        return (FindClosedParent(path) ?? (Lacks(path, Read) ? path : FindUnwritableParent(path))) is { } obstacle
            ? $"{failure.Message.TrimEnd('.')}. {DescribeOwner(obstacle)}. Give that user access, or use another path"
            : failure.Message;
    }

    private static bool IsDenial(Exception failure) =>
        failure is UnauthorizedAccessException or IOException { HResult: FileSync.AccessDeniedErrno };

    private static string? Explain(string directory)
    {
        if (OperatingSystem.IsWindows())
        {
            return $"This process runs as {User}: give that user full control of {directory}, or run it as the server's user";
        }

        string? closed = FindClosedParent(directory);
        if ((closed ?? FindUnwritableParent(directory) ?? FindUnusableEntry(directory)) is not { } obstacle)
        {
            return null;
        }

        string quoted = ShellArgument.Quote(directory);
        List<string> commands = [$"chown -R {ShellArgument.Quote(User)} {quoted}", $"chmod -R u+rwX {quoted}"];
        if (!Directory.Exists(directory))
        {
            commands.Insert(0, $"install -d -m 700 {quoted}");
        }

        if (closed is not null)
        {
            IEnumerable<string> parents = ParentsOf(directory).Where(parent => parent.Length >= closed.Length);
            commands.Add($"chmod a+x {string.Join(' ', parents.Select(ShellArgument.Quote))}");
        }

        return $"{DescribeOwner(obstacle)}. Run it as the server's user. If that is {User}, and the directory is only for "
            + $"this server, run as root: {string.Join(" && ", commands)}";
    }

    [UnsupportedOSPlatform("windows")]
    private static string DescribeOwner(string path)
    {
        string owner = FileStatus.Of(path) is { } status ? $"belongs to {NameOf(status.Owner)} and " : "";
        string mode = Convert.ToString((int)new FileInfo(path).UnixFileMode, toBase: 8).PadLeft(3, '0');
        return $"{path} {owner}has the mode {mode}, and this process runs as {User}";
    }

    // From the root down.
    private static IEnumerable<string> ParentsOf(string path) =>
        Path.GetDirectoryName(path) is { } parent ? ParentsOf(parent).Append(parent) : [];

    private static string? FindClosedParent(string path) =>
        ParentsOf(path).FirstOrDefault(static parent => Directory.Exists(parent) && Lacks(parent, Enter));

    // Creating an entry includes a sync of its directory, which must be readable for that.
    private static string? FindUnwritableParent(string path) =>
        !Path.Exists(path) && ParentsOf(path).LastOrDefault(Directory.Exists) is { } parent && Lacks(parent, Read | Write)
            ? parent
            : null;

    // A server opens its log, its snapshots and its lock. Other entries, such as lost+found, may belong to anyone.
    private static string? FindUnusableEntry(string directory)
    {
        if (Lacks(directory, Read | Write | Enter))
        {
            return directory;
        }

        FileSystemInfo[] entries = Directory.Exists(directory) ? new DirectoryInfo(directory).GetFileSystemInfos() : [];
        return Array.Find(entries, static entry => entry.Extension is ".seg" or ".snap" or ".tmp" or ".lock"
            && Lacks(entry.FullName, Read | Write))?.FullName;
    }

    private static bool Lacks(string path, int access) => FileSync.ErrnoOf(Access(path, access)) == FileSync.AccessDeniedErrno;

    // A struct passwd begins with the name.
    private static string NameOf(uint user) => FindUser(user) is not 0 and var entry
        ? Marshal.PtrToStringUTF8(Marshal.ReadIntPtr(entry))!
        : user.ToString(CultureInfo.InvariantCulture);

    [LibraryImport("libc", EntryPoint = "access", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Access(string path, int mode);

    [LibraryImport("libc", EntryPoint = "geteuid")]
    private static partial uint GetUserId();

    [LibraryImport("libc", EntryPoint = "getpwuid")]
    private static partial nint FindUser(uint user);
}
