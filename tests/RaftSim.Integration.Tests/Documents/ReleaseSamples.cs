using System.Formats.Tar;
using System.IO.Compression;
using System.Xml.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>The user docs and the examples of a release. A sample is a page with C# blocks, or an example's project.</summary>
/// <param name="Commit">The release's commit.</param>
/// <param name="Files">The text of each file, by its path from the root of the repository.</param>
internal sealed record ReleaseSamples(string Commit, IReadOnlyDictionary<string, string> Files)
{
    /// <summary>The paths of the samples.</summary>
    public IEnumerable<string> Names => Files.Keys.Where(path => IsProject(path) || CodeOf(path).Count > 0);

    /// <summary>Reads the output of <c>git archive</c>.</summary>
    public static ReleaseSamples Read(string archive)
    {
        string commit = "";
        Dictionary<string, string> files = new(StringComparer.Ordinal);
        using TarReader tar = new(new GZipStream(File.OpenRead(archive), CompressionMode.Decompress));
        while (tar.GetNextEntry() is { } entry)
        {
            if (entry is PaxGlobalExtendedAttributesTarEntry header)
            {
                commit = header.GlobalExtendedAttributes["comment"];
            }
            else if (entry.DataStream is { } content)
            {
                using StreamReader text = new(content, leaveOpen: true);
                files.Add(entry.Name, text.ReadToEnd());
            }
        }

        return new(commit, files);
    }

    /// <summary>Returns the samples after the edits of some upgrade steps.</summary>
    public ReleaseSamples After(IEnumerable<UpgradeStep> steps) => this with
    {
        Files = Files.ToDictionary(
            static file => file.Key,
            file => steps.Where(step => step.File == file.Key)
                .Aggregate(file.Value, static (text, step) => text.Replace(step.Old, step.New, StringComparison.Ordinal)),
            StringComparer.Ordinal),
    };

    /// <summary>Returns the samples that a file is a part of.</summary>
    public IEnumerable<string> NamesWith(string file) =>
        Names.Where(name => name == file || (IsProject(name) && SourcesOf(name).Contains(file, StringComparer.Ordinal)));

    /// <summary>Compiles a sample against this tree. Returns the errors, each with its file and line.</summary>
    public IEnumerable<string> ErrorsOf(string name) => IsProject(name)
        ? Compile(name).GetDiagnostics().Where(static found => found.Severity == DiagnosticSeverity.Error)
            .Select(static found => found.ToString())
        : CodeOf(name).Errors();

    private static bool IsProject(string path) => Path.GetExtension(path) is ".csproj";

    private static string FolderOf(string path) => path[..(path.LastIndexOf('/') + 1)];

    private PageCode CodeOf(string path) => new(path, blocksOf: BlocksOf);

    private IEnumerable<PageBlock> BlocksOf(string path) =>
        Path.GetExtension(path) is ".md" ? PageBlock.Of(path, Files[path]) : [];

    private IEnumerable<string> SourcesOf(string project) => Files.Keys
        .Where(path => Path.GetExtension(path) is ".cs" && path.StartsWith(FolderOf(project), StringComparison.Ordinal));

    private CSharpCompilation Compile(string project)
    {
        XElement settings = XElement.Parse(Files[project]);
        IEnumerable<string> referenced = settings.Descendants("ProjectReference")
            .Select(static item => item.Attribute("Include")!.Value.Replace("..", "examples", StringComparison.Ordinal));
        return UserProject.Compile(
            Path.GetFileNameWithoutExtension(project),
            isWeb: settings.Attribute("Sdk")?.Value is "Microsoft.NET.Sdk.Web",
            [.. SourcesOf(project).Select(path => UserProject.Parse(Files[path], path))],
            [.. referenced.Select(other => Compile(other).ToMetadataReference())]);
    }
}

/// <summary>An edit without which a sample of the last release no longer compiles.</summary>
/// <param name="File">The page or the C# file, by its path in that release.</param>
/// <param name="Old">The text that is replaced, wherever the file has it.</param>
/// <param name="New">The replacement.</param>
/// <param name="Changelog">Words from the changelog that tell users to make this edit.</param>
internal sealed record UpgradeStep(string File, string Old, string New, string Changelog);
