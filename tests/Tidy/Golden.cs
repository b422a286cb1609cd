using System.Text;

namespace RaftSim.Tidy;

/// <summary>
/// Compares text with a file beside the tests, byte for byte. With RAFTSIM_UPDATE_GOLDEN=1 the file is written instead,
/// and the change is reviewed as a diff.
/// </summary>
internal static class Golden
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    /// <summary>Compares the text with the file of this name below the project's folder.</summary>
    public static void Check(string name, string actual)
    {
        string path = Path.Combine(ProjectFolder(), name);
        if (Environment.GetEnvironmentVariable("RAFTSIM_UPDATE_GOLDEN") is "1")
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, actual, Utf8);
            return;
        }

        Assert.True(File.Exists(path), $"{path} is missing: run the test once with RAFTSIM_UPDATE_GOLDEN=1.");
        Assert.Equal(Read(name), actual);
    }

    /// <summary>Returns the content of a file below the project's folder.</summary>
    public static string Read(string name) => File.ReadAllText(Path.Combine(ProjectFolder(), name), Utf8);

    /// <summary>Returns the files below a folder, without what a build has made, as paths from there; sorted.</summary>
    public static IReadOnlyList<string> Find(string folder, string pattern)
    {
        string root = Path.GetFullPath(Path.Combine(ProjectFolder(), folder));
        return
        [
            .. Directory.EnumerateFiles(root, pattern, SearchOption.AllDirectories)
                .Select(path => Path.GetRelativePath(root, path).Replace('\\', '/'))
                .Where(static path => !path.Split('/').Any(static part => part is "bin" or "obj" or "node_modules"))
                .Order(StringComparer.Ordinal),
        ];
    }

    // Returns the folder of the running test project.
    private static string ProjectFolder()
    {
        for (DirectoryInfo? folder = new(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            if (folder.EnumerateFiles("RaftSim.sln").Any())
            {
                return Path.Combine(folder.FullName, "tests", typeof(Golden).Assembly.GetName().Name!);
            }
        }

        throw new InvalidOperationException($"No solution above {AppContext.BaseDirectory}.");
    }
}
