using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftSim.Mutations;

/// <summary>A change of Core that is compiled behind a switch.</summary>
/// <param name="Name">The name of its patch, or a hash of its place that survives changes elsewhere.</param>
/// <param name="Description">Where it is and what it does, in one line.</param>
/// <param name="Edits">The nodes that it replaces.</param>
internal sealed record Bug(string Name, string Description, IReadOnlyList<Edit> Edits);

/// <summary>The replacement of one node of the source.</summary>
/// <param name="Node">The node in the clean source.</param>
/// <param name="Rewrite">
/// Gets that node, with the edits of other bugs in it, and an expression that is true while the bug is switched on.
/// </param>
internal sealed record Edit(SyntaxNode Node, Func<SyntaxNode, ExpressionSyntax, SyntaxNode> Rewrite);
