using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Emit;

namespace RaftSim.Mutations;

/// <summary>The source of Core in one checkout, which can be compiled with bugs. The checkout's source is not changed.</summary>
internal sealed class CoreSource
{
    /// <summary>The class with the switches, which is added to Core.</summary>
    public const string Switches = "BugSwitches";

    private const string SwitchesSource = $$"""
        public static class {{Switches}}
        {
            public static readonly bool[] On = new bool[65536], Reached = new bool[65536];

            public static bool Is(int bug)
            {
                Reached[bug] = true;
                return On[bug];
            }
        }
        """;

    private readonly CSharpCompilation _clean;
    private readonly string[] _projects;

    /// <summary>Builds a checkout's simulator or its tests, which also produces Core's generated sources.</summary>
    public CoreSource(string root, bool hasTests = false)
    {
        Root = Path.GetFullPath(root);
        _projects = hasTests ? [.. TestCases.Projects.Select(name => $"tests/{name}")] : ["src/RaftSim.Simulation"];
        Array.ForEach(_projects, one => Tool.Run(Root, "dotnet", "build", one, "-p:Lint=false", "-nologo", "-v", "quiet"));
        string core = Path.Combine(Root, "src/RaftSim.Core");
        IEnumerable<string> sourceFiles =
            FilesOf(core).Where(file => Path.GetRelativePath(core, file).Split('/', '\\')[0] != "obj");
        IEnumerable<SyntaxTree> trees = sourceFiles.Concat(FilesOf(Path.Combine(core, "obj/Debug"))).Select(file =>
            CSharpSyntaxTree.ParseText(File.ReadAllText(file), path: Path.GetRelativePath(Root, file).Replace('\\', '/')));
        IEnumerable<string> libraries = Directory.GetFiles(RuntimeEnvironment.GetRuntimeDirectory(), "System*.dll")
            .Where(file => !file.Contains(".Native.", StringComparison.Ordinal))
            .Append(Path.Combine(AppContext.BaseDirectory, "Google.Protobuf.dll"));
        _clean = CSharpCompilation.Create(
            "RaftSim.Core",
            [.. trees, CSharpSyntaxTree.ParseText(SwitchesSource)],
            libraries.Select(file => MetadataReference.CreateFromFile(file)),
            new(OutputKind.DynamicallyLinkedLibrary, optimizationLevel: OptimizationLevel.Release, checkOverflow: true,
                warningLevel: 0));
    }

    public string Root { get; }

    public IReadOnlyList<SyntaxTree> Files => _clean.SyntaxTrees;

    /// <summary>Returns whether the source compiles with a bug that changes one member.</summary>
    public bool Compiles(Edit edit)
    {
        SyntaxTree clean = edit.Node.SyntaxTree;
        SyntaxTree changed = Rewrite(clean, [(edit, 0)]);
        SyntaxNode member =
            changed.GetRoot().FindToken(edit.Node.SpanStart).Parent!.FirstAncestorOrSelf<MemberDeclarationSyntax>()!;
        return !_clean.ReplaceSyntaxTree(clean, changed).GetSemanticModel(changed).GetDiagnostics(member.Span).Any(IsError);
    }

    /// <summary>
    /// Copies this program and the checkout's build output to a directory, and compiles Core into it with one switch per bug.
    /// </summary>
    public void Build(IReadOnlyList<Bug> bugs, string directory)
    {
        Copy(AppContext.BaseDirectory, directory);
        Array.ForEach(_projects, project => Copy(Path.Combine(Root, project, "bin/Debug/net11.0"), directory));
        CSharpCompilation compilation = bugs
            .SelectMany((bug, number) => bug.Edits.Select(edit => (Edit: edit, Bug: number)))
            .GroupBy(each => each.Edit.Node.SyntaxTree)
            .Aggregate(_clean, (changed, edits) => changed.ReplaceSyntaxTree(edits.Key, Rewrite(edits.Key, edits)));
        using FileStream library = File.Create(Path.Combine(directory, "RaftSim.Core.dll"));
        EmitResult result = compilation.Emit(library);
        if (!result.Success)
        {
            throw new InvalidOperationException(
                $"Core does not compile with the bugs:\n{string.Join('\n', result.Diagnostics.Where(IsError))}");
        }
    }

    private static void Copy(string from, string to)
    {
        foreach (string file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy, overwrite: true);
        }
    }

    private static IEnumerable<string> FilesOf(string directory) =>
        Directory.GetFiles(directory, "*.cs", SearchOption.AllDirectories).Order(StringComparer.Ordinal);

    private static bool IsError(Diagnostic diagnostic) => diagnostic.Severity == DiagnosticSeverity.Error;

    private static SyntaxTree Rewrite(SyntaxTree clean, IEnumerable<(Edit Edit, int Bug)> edits)
    {
        ILookup<SyntaxNode, (Edit Edit, int Bug)> byNode = edits.ToLookup(each => each.Edit.Node);
        SyntaxNode root = clean.GetRoot().ReplaceNodes(
            byNode.Select(group => group.Key),
            (original, current) => byNode[original].Aggregate(current, (node, each) => each.Edit.Rewrite(node, IsOn(each.Bug))));
        return clean.WithRootAndOptions(root, clean.Options);
    }

    private static ExpressionSyntax IsOn(int bug) =>
        SyntaxFactory.ParseExpression(string.Create(CultureInfo.InvariantCulture, $"global::{Switches}.Is({bug})"));
}
