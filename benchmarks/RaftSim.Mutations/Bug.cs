using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftSim.Mutations;

/// <summary>A mutation of Core that is compiled in behind a runtime switch.</summary>
/// <param name="Name">The name of its patch, or a hash of its source location that is stable under unrelated edits.</param>
/// <param name="Description">Where it is and what it does, in one line.</param>
/// <param name="Edits">The nodes that it replaces.</param>
internal sealed record Bug(string Name, string Description, IReadOnlyList<Edit> Edits);

/// <summary>The replacement of one node of the source.</summary>
/// <param name="Node">The node in the clean source.</param>
/// <param name="Rewrite">
/// Receives that node, with other bugs' edits already applied, and an expression that is true while the bug is enabled.
/// </param>
internal sealed record Edit(SyntaxNode Node, Func<SyntaxNode, ExpressionSyntax, SyntaxNode> Rewrite);
