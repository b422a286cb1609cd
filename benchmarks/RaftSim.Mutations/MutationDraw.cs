using System.Security.Cryptography;
using System.Text;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using static Microsoft.CodeAnalysis.CSharp.SyntaxFactory;
using static System.FormattableString;

namespace RaftSim.Mutations;

/// <summary>Draws mechanical mutations of Raft, storage, the server and autopilot: a third of each kind.</summary>
internal static class MutationDraw
{
    private static readonly string[] _directories = ["Raft", "Storage", "Server", "Autopilot"];

    private static readonly (string Name, Func<SyntaxNode, Edit?> Mutate)[] _kinds =
        [("negated", Negate), ("bound moved", MoveBound), ("dropped", Drop)];

    /// <summary>
    /// Returns the mutations that compile and have the lowest hashes of the seed and their source location, so that unrelated
    /// edits leave a draw nearly unchanged.
    /// </summary>
    public static List<Bug> Of(CoreSource source, int seed, int count, string[] files)
    {
        SyntaxNode[] nodes = [.. NodesOf(source).Where(IsInBody).Where(IsSelected)];
        List<Bug> drawn = [];
        for (int kind = 0; kind < _kinds.Length; kind++)
        {
            // Each node is mutated at most once, because the first mutation replaces the node that a second one would expect.
            HashSet<SyntaxNode> taken = [.. drawn.Select(bug => bug.Edits[0].Node)];
            Bug[] shuffled =
            [
                .. All(nodes, _kinds[kind].Name, _kinds[kind].Mutate)
                    .OrderBy(bug => Hash(Invariant($"{seed} {bug.Name}")), StringComparer.Ordinal),
            ];
            drawn.AddRange(shuffled
                .Where(bug => !taken.Contains(bug.Edits[0].Node) && source.Compiles(bug.Edits[0]))
                .Take((count + kind) / _kinds.Length));
        }

        return drawn;

        bool IsSelected(SyntaxNode node) =>
            files is [] || Array.Exists(files, part => node.SyntaxTree.FilePath.Contains(part, StringComparison.Ordinal));
    }

    /// <summary>Returns the code from which mutations are drawn.</summary>
    public static IEnumerable<SyntaxNode> NodesOf(CoreSource source) =>
        source.Files.Where(IsInScope).SelectMany(file => file.GetRoot().DescendantNodes(IsInScope)).Where(IsInScope);

    private static IEnumerable<Bug> All(SyntaxNode[] nodes, string kind, Func<SyntaxNode, Edit?> mutate) => nodes
        .Select(mutate).OfType<Edit>()
        .GroupBy(edit => $"{edit.Node.SyntaxTree.FilePath} {kind} {TextOf(edit.Node)}", StringComparer.Ordinal)
        .SelectMany(duplicates => duplicates.Select((edit, number) => new Bug(
            Hash(Invariant($"{duplicates.Key} {number}"))[..8],
            $"{LocationOf(edit.Node)} {kind}: {TextOf(edit.Node)}",
            [edit])));

    // An initializer of a static field runs once, before any switch is set.
    private static bool IsInBody(SyntaxNode node) =>
        node.Ancestors().Any(ancestor => ancestor is BlockSyntax or ArrowExpressionClauseSyntax);

    // Typed state machines are adapters for a user's code, which default worlds do not have.
    private static bool IsInScope(SyntaxTree file) =>
        file.FilePath.Split('/') is ["src", "RaftSim.Core", string directory, not "Typed", ..]
            && _directories.Contains(directory);

    // Assertions, argument and settings validation, and message strings do not affect the behaviour of a correct program.
    private static bool IsInScope(SyntaxNode node) => node switch
    {
        ExpressionStatementSyntax { Expression: InvocationExpressionSyntax call } =>
            TextOf(call.Expression) is not "Invariant.Require"
                && !TextOf(call.Expression).Contains("ThrowIf", StringComparison.Ordinal),
        IfStatementSyntax { Statement: BlockSyntax { Statements: [ThrowStatementSyntax thrown] } } =>
            !TextOf(thrown).StartsWith("throw new Argument", StringComparison.Ordinal),
        MethodDeclarationSyntax method => method.Identifier.Text is not "ToString"
            && !method.ParameterList.Parameters.Any(parameter => TextOf(parameter.Type!) is "SettingErrors"),
        _ => node is not InterpolatedStringExpressionSyntax,
    };

    // Negates the condition of a branch or loop, or one operand of && or ||.
    private static Edit? Negate(SyntaxNode node)
    {
        bool isCondition = node is ExpressionSyntax && node.Parent switch
        {
            IfStatementSyntax or WhileStatementSyntax or DoStatementSyntax or WhenClauseSyntax => true,
            ConditionalExpressionSyntax choice => choice.Condition == node,
            _ => IsLogical(node.Parent),
        };
        return isCondition && !IsLogical(node)
            ? new Edit(node, (current, isOn) => ParenthesizedExpression(
                BinaryExpression(SyntaxKind.NotEqualsExpression, ParenthesizedExpression((ExpressionSyntax)current), isOn)))
            : null;
    }

    // Off-by-one: swaps a strict and a non-strict comparison, or drops "+ 1" or "- 1".
    private static Edit? MoveBound(SyntaxNode node)
    {
        SyntaxKind? moved = node.Kind() switch
        {
            SyntaxKind.LessThanExpression => SyntaxKind.LessThanOrEqualExpression,
            SyntaxKind.LessThanOrEqualExpression => SyntaxKind.LessThanExpression,
            SyntaxKind.GreaterThanExpression => SyntaxKind.GreaterThanOrEqualExpression,
            SyntaxKind.GreaterThanOrEqualExpression => SyntaxKind.GreaterThanExpression,
            _ => null,
        };
        bool isOffByOne = node.Kind() is SyntaxKind.AddExpression or SyntaxKind.SubtractExpression
            && TextOf(((BinaryExpressionSyntax)node).Right) is "1";
        return moved is null && !isOffByOne ? null : new Edit(node, (current, isOn) =>
        {
            BinaryExpressionSyntax original = (BinaryExpressionSyntax)current;
            ExpressionSyntax mutated = moved is { } kind ? BinaryExpression(kind, original.Left, original.Right) : original.Left;
            return ParenthesizedExpression(ConditionalExpression(isOn, mutated, original));
        });
    }

    // Drops an expression statement, a continue, or a return without a value.
    private static Edit? Drop(SyntaxNode node) =>
        node is ExpressionStatementSyntax or ContinueStatementSyntax or ReturnStatementSyntax { Expression: null }
            ? new Edit(node, (current, isOn) => IfStatement(
                PrefixUnaryExpression(SyntaxKind.LogicalNotExpression, isOn), (StatementSyntax)current))
            : null;

    private static bool IsLogical(SyntaxNode? node) =>
        node.IsKind(SyntaxKind.LogicalAndExpression) || node.IsKind(SyntaxKind.LogicalOrExpression);

    private static string LocationOf(SyntaxNode node)
    {
        FileLinePositionSpan span = node.GetLocation().GetLineSpan();
        return Invariant($"{span.Path["src/RaftSim.Core/".Length..]}:{span.StartLinePosition.Line + 1}");
    }

    private static string TextOf(SyntaxNode node) =>
        string.Join(' ', node.ToString().Split(default(char[]), StringSplitOptions.RemoveEmptyEntries));

    private static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
}
