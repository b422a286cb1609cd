using System.Text;

namespace RaftSim.TestUtilities;

/// <summary>
/// Compares text with a file of the repository, byte for byte. With RAFTSIM_UPDATE_GOLDEN=1 the file is written instead,
/// and the change is reviewed as a diff. Paths are relative to <see cref="SourceTree.Root"/>.
/// </summary>
internal static class Golden
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    /// <summary>Compares the text with the file.</summary>
    public static void Check(string name, string actual)
    {
        string path = Path.Combine(SourceTree.Root, name);
        if (Environment.GetEnvironmentVariable("RAFTSIM_UPDATE_GOLDEN") is "1")
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, actual, Utf8);
            return;
        }

        Assert.True(File.Exists(path), $"{path} is missing: run the test once with RAFTSIM_UPDATE_GOLDEN=1.");
        Assert.Equal(Read(name), actual);
    }

    /// <summary>Returns the content of a file.</summary>
    public static string Read(string name) => File.ReadAllText(Path.Combine(SourceTree.Root, name), Utf8);

    /// <summary>Returns the files below a directory, without build output, as sorted paths relative to it.</summary>
    public static IReadOnlyList<string> Find(string directory, string pattern)
    {
        string root = Path.GetFullPath(Path.Combine(SourceTree.Root, directory));
        return
        [
            .. Directory.EnumerateFiles(root, pattern, SearchOption.AllDirectories)
                .Select(path => Path.GetRelativePath(root, path).Replace('\\', '/'))
                .Where(static path => !path.Split('/')
                    .Any(static part => part is "bin" or "obj" or "node_modules" or "BenchmarkDotNet.Artifacts"))
                .Order(StringComparer.Ordinal),
        ];
    }
}
