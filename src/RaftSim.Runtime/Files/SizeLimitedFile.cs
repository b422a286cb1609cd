using System.Text;

#if !CLIENT
namespace RaftSim.Runtime;
#else
namespace RaftSim.Client.Tls;
#endif

/// <summary>Reads a file of settings. A huge file in its place is refused, because it would exhaust the memory.</summary>
internal static class SizeLimitedFile
{
    private const int MebibytesMax = 16;

    /// <summary>Like <see cref="File.ReadAllText(string, Encoding)"/>, but throws an exception above 16 MiB.</summary>
    public static string ReadAllText(string path, Encoding encoding) => File.ReadAllText(RequireSmall(path), encoding);

    // The length of a symbolic link is not that of its target, which Kubernetes mounts behind two of them.
    private static string RequireSmall(string path)
    {
        FileSystemInfo? target = File.Exists(path) ? File.ResolveLinkTarget(path, returnFinalTarget: true) : null;
        return (target ?? new FileInfo(path)) is FileInfo { Exists: true, Length: > MebibytesMax << 20 and var length }
            ? throw new IOException($"the file has {length} bytes, but must have at most {MebibytesMax} MiB")
            : path;
    }
}
