using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using static Microsoft.CodeAnalysis.CSharp.SyntaxFactory;

namespace RaftSim.Mutations;

/// <summary>
/// Puts the patches of <c>tests/tools/Mutants</c> behind switches. A member that a patch changes gets both bodies, and the
/// members that it adds are unconditional.
/// </summary>
internal static class PlantedBugs
{
    private const string Header = "+++ b/";

    // The patches of the DotNext engine begin with "d". They change no file of Core, so these campaigns do not run them.
    public static IEnumerable<string> NamesIn(string root) => Directory
        .GetFiles(Path.Combine(root, "tests/tools/Mutants"), "m*.patch")
        .Select(file => Path.GetFileNameWithoutExtension(file)).Order(StringComparer.Ordinal);

    public static Bug Read(CoreSource source, string name)
    {
        string patch = Path.Combine(source.Root, "tests/tools/Mutants", name + ".patch");
        SyntaxTree[] touched =
        [
            .. File.ReadLines(patch).Where(line => line.StartsWith(Header, StringComparison.Ordinal))
                .Select(line => FileOf(line[Header.Length..].Split('\t')[0])).Distinct(),
        ];
        DirectoryInfo copy = Directory.CreateTempSubdirectory("raftsim-patch-");
        try
        {
            foreach (SyntaxTree file in touched)
            {
                string path = Path.Combine(copy.FullName, file.FilePath);
                Directory.CreateDirectory(Path.GetDirectoryName(path)!);
                File.WriteAllText(path, file.ToString());
            }

            Tool.Run(copy.FullName, "git", "apply", "--unidiff-zero", patch);
            return new Bug(name, "", [.. touched.SelectMany(file => EditsOf(
                name, file.GetRoot(), ParseCompilationUnit(File.ReadAllText(Path.Combine(copy.FullName, file.FilePath)))))]);
        }
        finally
        {
            copy.Delete(recursive: true);
        }

        SyntaxTree FileOf(string path) =>
            source.Files.FirstOrDefault(file => string.Equals(file.FilePath, path, StringComparison.Ordinal))
            ?? throw new InvalidOperationException($"{name} changes {path}: only files of Core can have switches");
    }

    // Compares the members of a file, a namespace or a type.
    private static IEnumerable<Edit> EditsOf(string name, SyntaxNode clean, SyntaxNode patched)
    {
        foreach (SyntaxNode member in MembersOf(patched))
        {
            SyntaxNode? before =
                MembersOf(clean).FirstOrDefault(other => string.Equals(KeyOf(other), KeyOf(member), StringComparison.Ordinal));
            IEnumerable<Edit> edits = before switch
            {
                null when clean is TypeDeclarationSyntax =>
                    [new(clean, (type, _) => ((TypeDeclarationSyntax)type).AddMembers((MemberDeclarationSyntax)member))],
                not null when AreEquivalent(before, member) => [],
                not null when BodyOf(before) is not null && BodyOf(member) is { } patchedBody =>
                    [new(before, (current, isOn) =>
                        WithBody(current, Block(IfStatement(isOn, patchedBody, ElseClause(BodyOf(current)!)))))],
                not null when MembersOf(before).Any() => EditsOf(name, before, member),
                _ => throw new InvalidOperationException(
                    $"{name} changes '{KeyOf(member)}': only bodies of members can have switches"),
            };
            foreach (Edit edit in edits)
            {
                yield return edit;
            }
        }
    }

    private static IEnumerable<SyntaxNode> MembersOf(SyntaxNode node) =>
        node is BasePropertyDeclarationSyntax { AccessorList: { } list }
            ? list.Accessors
            : node.ChildNodes().OfType<MemberDeclarationSyntax>();

    private static string KeyOf(SyntaxNode member) => member switch
    {
        BaseNamespaceDeclarationSyntax namespaceNode => namespaceNode.Name.ToString(),
        BaseTypeDeclarationSyntax type => type.Identifier.Text,
        MethodDeclarationSyntax method => $"{method.Identifier.Text}{method.ParameterList}",
        PropertyDeclarationSyntax property => property.Identifier.Text,
        BaseFieldDeclarationSyntax field => field.Declaration.Variables[0].Identifier.Text,
        AccessorDeclarationSyntax accessor => accessor.Keyword.Text,
        BaseMethodDeclarationSyntax other => $"{other.Kind()}{other.ParameterList}",
        _ => member.ToString(),
    };

    private static BlockSyntax? BodyOf(SyntaxNode member)
    {
        bool isVoid = member is ConstructorDeclarationSyntax or AccessorDeclarationSyntax { Keyword.Text: not "get" }
            or MethodDeclarationSyntax { ReturnType: PredefinedTypeSyntax { Keyword.Text: "void" } };
        return member.ChildNodes().LastOrDefault() switch
        {
            BlockSyntax block => block,
            ArrowExpressionClauseSyntax arrow =>
                Block(isVoid ? ExpressionStatement(arrow.Expression) : ReturnStatement(arrow.Expression)),
            AccessorListSyntax { Accessors: [{ Keyword.Text: "get" } getter] } => BodyOf(getter),
            _ => null,
        };
    }

    private static SyntaxNode WithBody(SyntaxNode member, BlockSyntax body) => member switch
    {
        BaseMethodDeclarationSyntax method => method.WithExpressionBody(null).WithSemicolonToken(default).WithBody(body),
        AccessorDeclarationSyntax accessor => accessor.WithExpressionBody(null).WithSemicolonToken(default).WithBody(body),
        _ => ((PropertyDeclarationSyntax)member).WithExpressionBody(null).WithSemicolonToken(default)
            .WithAccessorList(AccessorList([AccessorDeclaration(SyntaxKind.GetAccessorDeclaration, body)])),
    };
}
