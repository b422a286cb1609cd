using System.Runtime.CompilerServices;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that a value is printed as the code that has created it.</summary>
public sealed class CSharpPrinterTests
{
    [Fact]
    public void A_value_is_printed_as_its_own_code()
    {
        AssertPrinted(new Order("a\"\\\u000a", [1, -2], null) { Day = DayOfWeek.Friday });
        AssertPrinted(new Order("é", [], 1.50m) { Day = (DayOfWeek)(9) });
        AssertPrinted(new Dictionary<String, Double> { ["a"] = 0.1d });
        AssertPrinted(new HashSet<Char> { '\'' });
        AssertPrinted(Guid.Parse("00000000-0000-0000-0000-000000000001"));
        AssertPrinted(new DateTime(5, DateTimeKind.Utc));
    }

    // The step is then printed with its bytes.
    [Fact]
    public void A_value_without_a_simple_expression_is_refused() => AssertEach<object>(
        [new Stack<int>(), double.NaN, new Basket()],
        value => Assert.Throws<NotSupportedException>(() => CSharpPrinter.Code.Print(value)));

    private static void AssertPrinted(object value, [CallerArgumentExpression(nameof(value))] string code = "") =>
        Assert.Equal(code, CSharpPrinter.Code.Print(value));

    private sealed record Order(string Name, int[] Seats, decimal? Price)
    {
        public DayOfWeek Day { get; init; }

        public int Count => Seats.Length;
    }

    private sealed class Basket
    {
        public List<int> Items { get; } = [1];
    }
}
