using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using static System.FormattableString;

namespace RaftSim.Mutations;

/// <summary>Lists the blocks of code that default worlds never run. No checker can find a bug there.</summary>
internal static class Unreached
{
    public static void Print(CoreSource source, int seeds)
    {
        // A switch that changes nothing still records that it was reached.
        BlockSyntax[] blocks = [.. MutationDraw.NodesOf(source).OfType<BlockSyntax>()];
        using Simulator simulator =
            Simulator.Build(source, [.. blocks.Select(block => new Bug("", "", [new Edit(block, Probe)]))]);
        HashSet<SyntaxNode> reached =
            [.. Enumerable.Range(1, seeds).SelectMany(seed => simulator.Clean((ulong)seed).Reached)
                .Select(number => blocks[number])];
        IEnumerable<BlockSyntax> outermost = blocks.Where(block =>
            !reached.Contains(block) && block.Ancestors().OfType<BlockSyntax>().All(reached.Contains));
        foreach (
            IGrouping<string, BlockSyntax> file in outermost.GroupBy(block => block.SyntaxTree.FilePath, StringComparer.Ordinal))
        {
            Console.WriteLine($"{file.Key}: {string.Join(' ', file.Select(LinesOf))}");
        }

        Console.WriteLine(Invariant($"{reached.Count} of {blocks.Length} blocks ran"));
    }

    private static SyntaxNode Probe(SyntaxNode block, ExpressionSyntax isOn) =>
        SyntaxFactory.Block(SyntaxFactory.ExpressionStatement(isOn), (BlockSyntax)block);

    private static string LinesOf(BlockSyntax block)
    {
        FileLinePositionSpan lines = block.GetLocation().GetLineSpan();
        return Invariant($"{lines.StartLinePosition.Line}-{lines.EndLinePosition.Line}");
    }
}
