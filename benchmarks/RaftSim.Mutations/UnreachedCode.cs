using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using static System.FormattableString;

namespace RaftSim.Mutations;

/// <summary>Lists the blocks of code that default worlds never run. No checker can find a bug there.</summary>
internal static class UnreachedCode
{
    public static void Print(CoreSource source, int seeds)
    {
        // A switch that changes nothing still records that it was reached.
        BlockSyntax[] blocks = [.. MutationDraw.NodesOf(source).OfType<BlockSyntax>()];
        Bug[] probes = [.. blocks.Select(block => new Bug("", "", [new Edit(block, Probe)]))];
        using Simulator simulator = Simulator.Build(source, probes);
        IEnumerable<int> numbers = Enumerable.Range(1, seeds).SelectMany(seed => simulator.Baseline((ulong)seed).Reached);
        HashSet<SyntaxNode> reached = [.. numbers.Select(number => blocks[number])];
        IEnumerable<IGrouping<string, BlockSyntax>> outermost = blocks
            .Where(block => !reached.Contains(block) && block.Ancestors().OfType<BlockSyntax>().All(reached.Contains))
            .GroupBy(block => block.SyntaxTree.FilePath, StringComparer.Ordinal);
        foreach (IGrouping<string, BlockSyntax> file in outermost)
        {
            Console.WriteLine($"{file.Key}: {string.Join(' ', file.Select(LinesOf))}");
        }

        Console.WriteLine(Invariant($"{reached.Count} of {blocks.Length} blocks ran"));
    }

    private static BlockSyntax Probe(SyntaxNode block, ExpressionSyntax isOn) =>
        SyntaxFactory.Block(SyntaxFactory.ExpressionStatement(isOn), (BlockSyntax)block);

    private static string LinesOf(BlockSyntax block)
    {
        FileLinePositionSpan lines = block.GetLocation().GetLineSpan();
        return Invariant($"{lines.StartLinePosition.Line}-{lines.EndLinePosition.Line}");
    }
}
