using System.Text;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using RaftSim.Simulation;
using RaftSim.Simulation.Shrinking;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Tests that the compiler reads users' text from generated C# as they wrote it.</summary>
public sealed class GeneratedCodeTests
{
    private const string Awkward = "\"\"\"\" \\ {x} */ \r\n\t\f\0\u001b\u0085\u2028\u2029\u202e\ufeff é 😀";

    [Fact]
    public void A_printed_string_has_the_same_value()
    {
        string text = $"\ude00{Awkward}\ud83d";
        string code = CSharpPrinter.Code.Print(text);
        Assert.Equal(text, Assert.Single(StringsIn($"_ = {code};")));
        Assert.Contains("é 😀", code, StringComparison.Ordinal);
        Assert.DoesNotContain('\u202e', code);
    }

    [Fact]
    public void A_shrunk_test_has_the_same_scenario_whatever_the_violation_says()
    {
        SimScenario scenario = SimScenario.Parse("at 1s propose s0 \"a\tb # \\{c}\"\"\"\"\nfor 2s\n");
        SimulationResult result = scenario.Run() with { Violation = new(Awkward, Duration.Zero, Awkward) };

        string lines = Assert.Single(StringsIn(new ShrunkRun(scenario, result, [], null).ToTest()));

        Assert.Equal(scenario.ToString(), SimScenario.Parse(lines).ToString());
        Assert.Contains("\"a\tb # \\{c}\"\"\"\"", lines, StringComparison.Ordinal);
    }

    // The code is stored as UTF-8, like a file.
    private static string[] StringsIn(string code)
    {
        SyntaxTree file = UserProject.Parse(Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(code)));
        Assert.Empty(file.GetDiagnostics());
        return
        [
            .. file.GetRoot().DescendantTokens()
                .Where(static token => token.Kind() is SyntaxKind.StringLiteralToken or SyntaxKind.MultiLineRawStringLiteralToken)
                .Select(static token => token.ValueText),
        ];
    }
}
